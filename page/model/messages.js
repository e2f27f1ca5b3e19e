// SPDX-License-Identifier: MPL-2.0
//
// Turns entries into the messages that a user sees, with edits, quotations and reactions applied.

import { mentionWordOf } from '../alerts.js';
import { isSender } from '../chat.js';
import { stripTerminalCodes } from '../text/formatting.js';
import { bridgeOf } from '../text/names.js';
import { t } from '../text/strings.js';
import { contentOf } from './content.js';
import {
  compareEntries,
  firstIdOf,
  hasId,
  isAmendment,
  isReaction,
  reactionOf,
  targetOf,
} from './entry.js';
import { Reactions } from './reactions.js';
import { isClosing, withoutSequence } from './sequence.js';

/**
 * @typedef {import('./entry.js').Entry} Entry
 * @typedef {import('./content.js').Content} Content
 * @typedef {{ name: string, names: Set<string> }} Member The user, and the names on the channel.
 * @typedef {{ id: string, author: string | null, text: string, isReachable: boolean }} Quote
 */

/** Edits of so many messages stay in memory, even if their originals do not. */
const AMENDED_MAX = 5000;
/** A program can update one alert forever. So many of its edits stay in memory. */
const EDITS_MAX = 2000;

export const isVoiceMessage = (/** @type {string} */ fileName) =>
  /^voice-message\.\w+$/.test(fileName);

/** A snapshot of one message. */
export class Message {
  /** @type {'shown' | 'retracted' | 'deleted'} */
  state = 'shown';
  isEdited = false;
  /** The sender has declared that the alert needs no more attention. */
  isCleared = false;
  /** The cause of the alert has ended. */
  isResolved = false;
  /** @type {Entry | undefined} The latest update of an alert. */
  update = undefined;
  /** The operator has bound the sender's name to a key. */
  hasBadge = false;
  /** The entry is an edit or a retraction that is shown in place of its original. */
  isStandIn = false;
  /** @type {Quote | null} */
  quote = null;
  /** @type {Entry[]} The entry and its edits, as far as the server may still have them. */
  versions = [];
  /** @type {import('./reactions.js').Tally[]} */
  reactions = [];
  /** Someone else's message mentions the user, or replies to the user. */
  mentionsUser = false;

  /**
   * @param {Entry} entry
   * @param {Content} content
   * @param {boolean} isOwn
   */
  constructor(entry, content, isOwn) {
    this.entry = entry;
    /** The entry whose payload is shown: the latest edit, if there is one. */
    this.source = entry;
    this.content = content;
    this.name = content.name;
    this.isOwn = isOwn;
    /** @type {string | null} Null if the message is not a text, or is no longer shown. */
    this.text = content.text ?? null;
    /** The title and the markers, or a caption. An edit replaces only the text. */
    this.alert = content.alert ? withoutSequence(content.alert) : null;
  }

  /** The priority is high or urgent. */
  get isAlarm() {
    return this.alert?.priority === 'high' || this.alert?.priority === 'urgent';
  }

  /** The message has a title or a marker, which the page never writes for a person. */
  get isAlert() {
    const { alert } = this;
    return (
      alert !== null &&
      Boolean(alert.title || alert.link || alert.tags.length > 0 || alert.priority !== 'default')
    );
  }

  /** The text or the caption, without the title. Empty if there is none. */
  get body() {
    return stripTerminalCodes(this.text ?? this.alert?.text ?? '');
  }

  /** What the user copies: the title, the text and the link. */
  get copyText() {
    return [this.alert?.title, this.body, this.alert?.link].filter(Boolean).join('\n');
  }

  /** The summary, and the other parts that a search finds. */
  get searchText() {
    const { summary, alert } = this;
    if (alert === null) return summary;
    const others = [this.content.fileName, alert.link, ...alert.tags];
    return [summary, ...others.filter((it) => it && it !== summary)].join(' ');
  }

  /** Stays the same when the server confirms an own message. */
  get key() {
    return this.entry.key ?? this.entry.id;
  }

  /** The ID for replies, if the server has reported one. */
  get id() {
    return hasId(this.entry) ? this.entry.id : undefined;
  }

  /** The ID for edits and retractions. */
  get firstId() {
    return this.isStandIn ? this.entry.target : this.id;
  }

  /** The sender that the server vouches for, or null. */
  get sender() {
    return isSender(this.entry.uid) ? (this.entry.uid ?? null) : null;
  }

  /** The bridged server from which the message came, or null. */
  get via() {
    return bridgeOf(this.entry.uid);
  }

  /** The name, followed by the bridge, because a bridged name is only a claim. */
  get author() {
    return this.name === null || this.via === null ? this.name : this.name + t('via', this.via);
  }

  /** What `delete()` of the client needs for each version. */
  get targets() {
    return this.versions.flatMap(targetOf);
  }

  /** The title and the text, or a description of the message. */
  get summary() {
    if (this.state !== 'shown') return t(this.state === 'deleted' ? 'deleted' : 'takenBack');
    if (isReaction(this.entry)) return this.text || t('reactionRemoved');
    const words = [this.alert?.title, this.body].filter(Boolean).join(' – ');
    if (words !== '') return words;
    if (this.text !== null) return this.alert?.link ?? this.alert?.tags.join(', ') ?? '';
    const fileName = this.content.fileName ?? this.source.fileName;
    if (fileName) return isVoiceMessage(fileName) ? t('voiceMessage') : fileName;
    if (this.content.type === 'image' || fileName === '') return t('image');
    if (this.content.type === 'binary') return t('binary');
    return t(this.source.kind === 'text' ? 'longText' : 'notLoaded');
  }
}

export class Messages {
  /** @type {Member} */
  member = { name: '', names: new Set() };
  /** The name under which a uid is shown: `Bob` for `Bob-2`, if that belongs to Bob's key. */
  ownerOf = (/** @type {string} */ uid) => uid;
  /** @type {(uid: string) => boolean} */
  hasBadge = () => false;
  /** @type {Map<string, Entry>} The first versions of edits, even if they are not in the timeline. */
  originals = new Map();

  #timeline;
  #deletions;
  /** @type {Map<string, Entry[]>} Edits and retractions in their order, by the original's ID. */
  #amendments = new Map();
  /** @type {WeakMap<Entry[], Entry[]>} */
  #loud = new WeakMap();

  /**
   * @param {import('./timeline.js').Timeline} timeline
   * @param {import('./deletions.js').Deletions} deletions
   */
  constructor(timeline, deletions) {
    this.#timeline = timeline;
    this.#deletions = deletions;
    this.reactions = new Reactions(timeline);
  }

  /** @returns {Entry[]} The edits, retractions and reactions in memory. */
  get amendments() {
    return [...this.#amendments.values(), this.reactions.entries].flat();
  }

  /**
   * Remembers an edit, a retraction or a reaction. Paging backwards finds it before its original.
   *
   * @param {Entry} entry
   */
  note(entry) {
    this.reactions.note(entry);
    if (!isAmendment(entry) || entry.target === undefined) return;
    const known = this.#amendments.get(entry.target) ?? [];
    const same = known.find(({ id }) => id === entry.id) ?? entry;
    const isBetter =
      (this.#timeline.get(entry.id) ?? (same.data === null ? entry : same)) === entry;
    if (same !== entry && !isBetter) return;
    const others = known.filter(({ id }) => id !== entry.id);
    const oldest = others.findIndex(({ role, uid }) => role === 'correction' && uid === entry.uid);
    if (others.length >= EDITS_MAX && oldest !== -1) others.splice(oldest, 1);
    this.#amendments.set(entry.target, [...others, entry].sort(compareEntries));
    if (this.#amendments.size <= AMENDED_MAX) return;
    const unneeded = [...this.#amendments.keys()].find((id) => !this.#timeline.get(id));
    if (unneeded !== undefined) this.#amendments.delete(unneeded);
  }

  /** @param {Entry} entry */
  noteOriginal(entry) {
    this.originals.set(entry.id, entry);
    if (this.originals.size > AMENDED_MAX) this.originals.delete([...this.originals.keys()][0]);
  }

  /** @param {Entry} entry */
  isOwn(entry) {
    if (entry.uid !== undefined) return this.#isOnePerson(entry.uid, this.member.name);
    return !entry.isLive && contentOf(entry, this.member.names).name === this.member.name;
  }

  /**
   * Whether an entry counts as unread until the user has seen it.
   *
   * @param {Entry} entry
   */
  isNews(entry) {
    if ((isAmendment(entry) && !this.#renews(entry)) || isReaction(entry)) return false;
    if (entry.isQuiet || entry.isDeleted || this.isOwn(entry)) return false;
    if ((this.placeOf(entry) ?? entry).id !== entry.id) return false;
    const changes = this.#amendmentsBy(entry.uid, firstIdOf(entry));
    return !changes.some((change) => change.role === 'takeBack' || this.#clears(change));
  }

  /**
   * Whether an entry replaces an alarm with an ordinary alert, such as "resolved".
   *
   * @param {Entry} entry
   */
  endsAlarm(entry) {
    return this.#updateOf(entry)?.isCalmed === true && !entry.isQuiet && !this.isOwn(entry);
  }

  /**
   * Whether an entry is still an alarm, or mentions the user.
   *
   * @param {Entry} entry
   */
  isImportant(entry) {
    const { alert, mentions } = contentOf(entry, this.member.names);
    if (alert === undefined && !mentions?.size) return false;
    const { isAlarm, mentionsUser } = this.#amended(entry);
    return isAlarm || mentionsUser;
  }

  /**
   * Returns the update to whose place an alert has moved, if any.
   *
   * @param {Entry} entry Any version of the alert.
   */
  placeOf(entry) {
    const firstId = firstIdOf(entry);
    const changes = this.#amendments.get(firstId ?? '');
    if (changes === undefined) return undefined;
    const inTimeline = this.#timeline.get(firstId);
    const original = inTimeline?.isDeleted ? undefined : inTimeline;
    if (inTimeline !== undefined && !this.#isOnePerson(inTimeline.uid, entry.uid)) return undefined;
    const isUpdate = (/** @type {Entry} */ change) =>
      change.role === 'correction' &&
      this.#timeline.get(change.id) !== undefined &&
      this.#updateOf(change) !== undefined &&
      this.#isOnePerson(change.uid, entry.uid);
    const loud = this.#loudAmong(changes);
    const renewal = loud.findLast((change) => this.#renews(change) && isUpdate(change));
    if (renewal !== undefined || original !== undefined) return renewal;

    // `changes` may start with thousands of updates that the timeline has dropped.
    return this.#timeline.entries.find((change) => change.target === firstId && isUpdate(change));
  }

  /**
   * A job can update one alert thousands of times, and each update asks for its place.
   *
   * @param {Entry[]} changes A list of `#amendments`, which is replaced when it changes.
   */
  #loudAmong(changes) {
    const loud = this.#loud.get(changes) ?? changes.filter(({ isQuiet }) => !isQuiet);
    this.#loud.set(changes, loud);
    return loud;
  }

  /** @param {Entry} entry */
  #updateOf(entry) {
    return contentOf(entry, this.member.names).update;
  }

  /** @param {Entry} entry */
  #clears(entry) {
    return this.#updateOf(entry)?.state === 'cleared';
  }

  /**
   * Whether an entry clears or deletes an alert that the server has not found.
   *
   * @param {Entry} entry
   */
  #closesNothing(entry) {
    if (!entry.isQuiet || isAmendment(entry)) return false;
    const { alert } = contentOf(entry, this.member.names);
    return alert !== undefined && isClosing(alert);
  }

  /**
   * Whether an update needs new attention. Nobody would see it at the place of an old alert.
   *
   * @param {Entry} entry
   */
  #renews(entry) {
    if (entry.isQuiet) return false;
    const update = this.#updateOf(entry);
    return update?.state === 'open' && !update.isCalmed;
  }

  /**
   * Returns the message of an entry in the timeline, or null if the entry only changes another one.
   *
   * @param {Entry} entry
   * @returns {Message | null}
   */
  resolve(entry) {
    if (isReaction(entry)) return null;
    // A later edit refers to the repeated message, and must not disappear with it.
    if (entry.isRepeat && !this.#amendments.has(entry.id)) return null;
    if (this.#closesNothing(entry)) return null;
    const place = this.placeOf(entry);
    if (place !== undefined) return place.id === entry.id ? this.#amended(entry) : null;
    if (!isAmendment(entry)) return this.#withQuote(this.#amended(entry));
    const original = this.#timeline.get(entry.target);
    if (original !== undefined) {
      const isValid =
        this.#isOnePerson(original.uid, entry.uid) &&
        (entry.role === 'takeBack' || original.kind === 'text' || this.#updateOf(entry));
      return isValid ? null : this.#asPlainText(entry);
    }
    const first = this.#amendmentsBy(entry.uid, entry.target).find(({ isDeleted }) => !isDeleted);
    if (first?.id !== entry.id || entry.role === 'takeBack') return null;
    const index = this.#timeline.indexOf(entry);
    const mayFollow = this.#timeline.entries.some((it, at) => at <= index && it.isDetached);
    return mayFollow ? null : this.#amended(entry);
  }

  /**
   * Returns the message of an entry outside the timeline, such as a search result.
   *
   * @param {Entry} entry
   */
  resolveAlone(entry) {
    return this.#withQuote(this.#amended(entry));
  }

  /** @param {Entry} entry */
  #plain(entry) {
    const message = new Message(entry, contentOf(entry, this.member.names), this.isOwn(entry));
    if (entry.uid !== undefined && message.name === entry.uid) {
      [message.name, message.hasBadge] = [this.ownerOf(entry.uid), this.hasBadge(entry.uid)];
    }
    if (isReaction(entry)) message.text = reactionOf(entry)?.text ?? null;
    if (entry.isDeleted) [message.state, message.text] = ['deleted', null];
    else message.versions = [entry];
    return message;
  }

  /**
   * An edit or retraction that does not count is an ordinary text (spec/chat.md).
   *
   * @param {Entry} entry
   */
  #asPlainText(entry) {
    const message = this.#plain(entry);
    [message.text, message.alert] = [message.content.wholeText ?? null, null];
    return message;
  }

  /** @param {Entry} entry */
  #amended(entry) {
    const message = this.#plain(entry);
    message.isStandIn = isAmendment(entry);
    const known = this.#amendmentsBy(entry.uid, message.firstId).filter((it) => it.id !== entry.id);
    const changes = message.isStandIn ? [...known, entry] : known;
    if (entry.server !== '') changes.sort(compareEntries);
    const isEdit = (/** @type {Entry} */ it) => it.role === 'correction' && !it.isDeleted;
    const edits = changes
      .filter(isEdit)
      .filter((edit) => entry.kind === 'text' || this.#updateOf(edit));
    const original = message.isStandIn
      ? (this.#timeline.get(entry.target) ?? this.originals.get(entry.target ?? ''))
      : entry;
    const hasOriginal =
      original && !original.isDeleted && this.#isOnePerson(original.uid, entry.uid);
    message.versions = hasOriginal ? [original, ...edits] : edits;
    // An update is complete without its original.
    const lostOriginal = message.isStandIn && this.#deletions.has(entry.target);
    if (entry.isDeleted || (lostOriginal && !this.#updateOf(entry))) {
      [message.state, message.text] = ['deleted', null];
    } else if (changes.some(({ role }) => role === 'takeBack')) {
      [message.state, message.text] = ['retracted', null];
    } else if (edits.length > 0) {
      this.#applyEdits(message, edits);
    }
    if (message.state !== 'shown') return Object.assign(message, { alert: null });
    message.reactions = this.reactions.tally(message.firstId, this.member.name, this.ownerOf);
    message.mentionsUser = !message.isOwn && this.#mentionsUser(message);
    return message;
  }

  /**
   * @param {Message} message
   * @param {Entry[]} edits
   */
  #applyEdits(message, edits) {
    const versions = message.versions.filter((version) => !this.#clears(version));
    message.source = versions.at(-1) ?? message.entry;
    message.content = contentOf(message.source, this.member.names);
    [message.text, message.isEdited] = [message.content.text ?? null, true];
    message.update = edits.findLast((edit) => this.#updateOf(edit));
    if (message.update === undefined) return;
    const whole = versions.findLast((version) => this.#updateOf(version)) ?? versions[0];
    const { alert } = contentOf(whole ?? message.entry, this.member.names);
    message.alert = alert ? withoutSequence(alert) : null;
    message.isCleared = this.#clears(message.update);
    message.isResolved = this.#updateOf(message.update)?.state === 'resolved';
    if (message.isResolved && message.alert !== null) {
      const titles = versions.map((version) => contentOf(version, this.member.names).alert?.title);
      message.alert.title = titles.findLast(Boolean) ?? null;
    }
    if (message.isCleared && message.alert !== null) message.alert.priority = 'min';
  }

  /**
   * An edited reply still quotes the user.
   *
   * @param {Message} message
   */
  #mentionsUser({ entry, content }) {
    const word = mentionWordOf(this.member.name).toLowerCase();
    const reply = entry.role === 'reply' ? contentOf(entry, this.member.names) : undefined;
    return [content, reply].some((it) => it?.mentions?.has(word));
  }

  /** @param {Message} message */
  #withQuote(message) {
    const { role, target: id } = message.entry;
    if (role !== 'reply' || id === undefined || message.state !== 'shown') return message;
    const original = this.#timeline.get(id);
    if (original !== undefined) {
      const { author, summary } = this.#amended(original);
      message.quote = { id, author, text: summary, isReachable: true };
      return message;
    }
    const text = contentOf(message.entry, this.member.names).quote ?? '';
    const isRetracted = this.#amendments
      .get(id)
      ?.some(({ role: it, uid }) => it === 'takeBack' && text.startsWith(`${uid}:`));
    if (text !== '' && !isRetracted && !this.#deletions.has(id)) {
      const isReachable = this.#timeline.entries.some(({ isDetached }) => isDetached);
      const [, author = null] = /^([^:]+):$/.exec(text) ?? [];
      message.quote = { id, author, text: author ? '' : stripTerminalCodes(text), isReachable };
    }
    return message;
  }

  /**
   * @param {string | undefined} uid
   * @param {string | undefined} id
   */
  #amendmentsBy(uid, id) {
    return (
      this.#amendments.get(id ?? '')?.filter((entry) => this.#isOnePerson(entry.uid, uid)) ?? []
    );
  }

  /**
   * @param {string | undefined} a
   * @param {string | undefined} b
   */
  #isOnePerson(a, b) {
    return a === b || (a !== undefined && b !== undefined && this.ownerOf(a) === this.ownerOf(b));
  }
}
