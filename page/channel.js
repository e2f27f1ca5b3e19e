// SPDX-License-Identifier: MPL-2.0
//
// The channels of this window. Each has a connection, a conversation and a draft, whether it is shown or not.

import { HERE, PATH, secrets } from './address.js';
import { readReference, readText, writeReference, writeText } from './chat.js';
import { Connection, WindowLock } from './connection.js';
import { belongsTo, deleteOnServer } from './deletion.js';
import { emit } from './dom.js';
import { Attachments } from './files.js';
import { Log } from './log.js';
import { explainClose } from './mles.js';
import { explainKey, explainRefusal, missingText, server } from './server.js';
import { Invitations, Saved, fragmentOf, load } from './storage.js';
import { t, translate } from './strings.js';
import { People, hashOf, shortName } from './text.js';

const SAVE_MS = 1000; // after a change, it is stored for a browser that crashes
const RETRY_PAUSE_MS = 10 * 60_000; // between two reloads that try a refused invitation: the operator may ban repeated tries
const IS_RELOAD = performance.getEntriesByType('navigation')[0]?.type === 'reload';

export const invitations = new Invitations(PATH);
export const saved = new Saved(PATH);
/** Name -> Channel. A channel is here from its first join until the user leaves it. */
export const channels = new Map();

let saving = 0;

/** Stores what a reload would lose. Returns whether nothing is lost if the tab is closed now. */
export function save() {
  clearTimeout(saving);
  saving = 0;
  const all = [...channels.values()];
  for (const channel of all) channel.keep();
  const isStored = saved.keepSession(all.map((channel) => channel.session));
  return all.every(({ attachments, client, draft }) => attachments.isEmpty && client.unsent.length === 0 && (isStored || draft === ''));
}

export function saveSoon() {
  saving ||= setTimeout(save, SAVE_MS);
}

export class Channel {
  name; // as the server knows it
  private = null; // { secret, title } in a PrivateChannel
  isLasting = true; // localStorage may have a record
  client = null;
  invitation = null;
  /** `status` is that of the client, or 'elsewhere'. Without a connection also: text, code, reason, retryAt, field, isUnknown. */
  state = { status: 'idle' };
  hasHistory = false; // the client has received one
  isKept = false; // localStorage has a record
  needsKey = false; // as far as is known
  remembersKey = false;
  refusal = null; // the close reason, while the server does not know the key. Only the user starts another try.
  bell = load('localStorage', 'mles.notify') === true || undefined; // earlier pages had one bell; undefined if it never rang
  shownAt = 0; // Unix time in ms
  draft = '';
  context = null; // what the draft replies to or corrects: { kind, id, name, summary, draft: the one before }
  attachments = new Attachments();
  people = new People();
  log = new Log({
    resend: (message) => {
      this.client.resend(message);
      emit('write', this);
    },
    open: (image) => emit('image', this, image),
    menu: (message) => emit('menu', this, message),
    changed: () => emit('change', this),
  });

  #lock = null;
  #isChosen = false; // the user has chosen name and key, and they are not stored yet
  #retriedAt = 0; // Unix time in ms at which a reload last tried a refused invitation
  #read = null; // what had been read before the page was reloaded
  #latestAt = Date.now(); // until a message tells

  constructor(name) {
    this.name = name;
  }

  /** Adds a channel from a record of Saved, unless that is damaged. It is not connected yet. */
  static restore(record) {
    try {
      const channel = record.private ? new secrets.page.PrivateChannel(record.channel, record) : new Channel(record.channel);
      const { isKept = false, needsKey = false, remembersKey = false, bell = channel.bell, shownAt = 0, draft = '' } = record;
      Object.assign(channel, { isKept, needsKey, remembersKey, bell, shownAt, draft: String(draft) });
      channel.context = typeof record.context?.summary === 'string' ? record.context : null;
      channel.#latestAt = Number(record.latestAt) || 0;
      channel.#begin(record, true);
      channel.#restoreRefusal(record);
      channels.set(channel.name, channel);
    } catch { /* the user can join it again */ }
  }

  /** The Unix time in ms by which the list is ordered. */
  get latestAt() {
    return this.log.latest?.at ?? this.#latestAt;
  }

  get title() {
    return this.name;
  }

  get hash() {
    return hashOf(this.name);
  }

  get hasEnded() {
    return this.state.status === 'refused' || this.state.status === 'closed';
  }

  get hasTypedKey() {
    return this.invitation === null && this.client.key !== '';
  }

  /** Sentences about what the user loses by leaving the channel. */
  get losses() {
    const { attachments, client, draft, invitation } = this;
    const hasUnsent = draft.trim() !== '' || !attachments.isEmpty || client.unsent.length > 0;
    return [
      this.private !== null && t('losesSecret'),
      invitation !== null && !invitations.outlasts(invitation, this.name) && t('losesInvitation'),
      hasUnsent && t('losesUnsent'),
    ].filter(Boolean);
  }

  /** The record for sessionStorage. */
  get session() {
    const texts = (messages) => messages.filter(({ data }) => typeof data === 'string').map((message) => this.storedOf(message));
    const { client: { name, key, unsent, unsure }, name: channel, invitation, needsKey, draft, context, refusal } = this;
    const read = this.hasHistory ? this.log.save() : this.#read;
    return { name, channel, key, invitation, needsKey, read, draft, context, unsent: texts(unsent), unsure: texts(unsure), refusal, retriedAt: this.#retriedAt };
  }

  /** Updates the record in localStorage, unless another window has the channel. */
  keep(members = {}) {
    if (!this.isKept || this.state.status === 'elsewhere') return;
    const { needsKey, bell, latestAt, shownAt, draft, context, refusal, log: { readUntil } } = this;
    const key = this.remembersKey && this.invitation === null ? this.client.key : '';
    saved.keep(this.name, { key, needsKey, bell, readUntil, latestAt, shownAt, draft, context, refusal, retriedAt: this.#retriedAt, ...members });
  }

  /** Joins as the user has asked. Under the same name, the conversation goes on. */
  join({ name, key, invitation, remembersKey }) {
    const bound = invitation?.name ?? '';
    Object.assign(this, { remembersKey, needsKey: false });
    this.#isChosen = true;
    if (this.client !== null && (this.invitation?.name ?? '') === bound && (bound !== '' || this.client.name === name)) {
      this.client.key = key;
      this.invitation = invitation;
    } else {
      if (this.client !== null) this.#takeBackUnsent();
      this.#begin({ name, key, invitation }, false);
    }
    this.retry();
  }

  /** Connects because the user asks for it, even with a key that the server has refused. */
  retry() {
    this.refusal = null;
    this.connect(true);
  }

  /** `steals`: takes the channel from another window. */
  connect(steals) {
    if (this.state.status !== 'elsewhere' || steals) this.#setState({ status: 'connecting' });
    this.#lock.take(steals);
  }

  /** Closes the connection. What is not sent waits for connect(). */
  disconnect() {
    this.#lock?.release();
    this.client?.close();
  }

  /** Leaves while the page is hidden, after all is sent. The status is 'idle' then. */
  async suspend() {
    const { client } = this;
    const isOn = () => channels.get(this.name)?.client === client && ['connecting', 'joined', 'waiting'].includes(this.state.status);
    if (isOn() && client.unsent.length + client.unsure.length > 0) await client.finish().catch(() => {}); // the messages show what has failed
    if (!isOn()) return;
    this.disconnect();
    this.#setState({ status: 'idle' });
    if (!document.hidden) this.connect(true);
  }

  /** Takes the channel out of this window. */
  remove() {
    this.disconnect();
    this.log.clear();
    this.attachments.empty();
    channels.delete(this.name);
  }

  /** Sends a frame, and shows it in the conversation. Returns the client's message. */
  send(frame) {
    this.people.note(this.client.name, 'wrote', Date.now());
    const outgoing = this.client.send(frame);
    this.log.sending(outgoing);
    emit('sent', this);
    return outgoing;
  }

  /** Whether the menu of a Message offers Delete. The server decides whether the user may do more than retract it. */
  offersDelete(message) {
    if (message.id === undefined || message.targets.length === 0) return false;
    if (this.#canRetract(message)) return true;
    const { keep, moderate, rights } = this.client;
    const isOwn = message.isOwn || belongsTo(message.sender, this.invitation?.name ?? '');
    return keep !== undefined && (moderate || (isOwn && rights === 'read+write'));
  }

  /** Retracts an own Message, and deletes the Message and its edits on the server. Returns sentences about the result. */
  delete(message) {
    const { client } = this;
    const retraction = this.#canRetract(message) ? this.send(writeText(client.name, writeReference({ kind: 'takeBack', id: message.firstId }))) : null;
    // An edit can name anybody's message as its original. The server checks the sender, except for a moderator.
    const leavesOriginal = message.isAmendment && !message.isDeleted && (client.moderate || this.private !== null);
    const original = message.isAmendment && !message.isDeleted && !leavesOriginal ? [message.firstId] : [];
    const isEdit = ({ data }) => typeof data === 'string' && data.endsWith(writeReference({ kind: 'correction', id: message.firstId }));
    const targets = () => [...original, ...message.targets, ...[...client.unsure, ...client.unsent].filter(isEdit)];
    return deleteOnServer(client, { retraction, targets, leavesOriginal });
  }

  #canRetract(message) {
    return message.isOwn && !message.isTakenBack && this.client.rights !== 'read';
  }

  /** Ends a reply or an edit. After an edit, the draft from before it is back. */
  endContext() {
    if (this.context?.kind === 'correction') this.draft = this.context.draft;
    this.context = null;
  }

  // What a PrivateChannel does in another way

  newClient(link, options) {
    return new Connection(link, { ...options, channel: this.name });
  }

  /** What is stored of an own text that may not have arrived. */
  storedOf(message) {
    return message.data;
  }

  sendStored(unsure, unsent) {
    for (const text of unsure) this.client.recover(text);
    for (const text of unsent) this.log.sending(this.client.send(text));
  }

  // The client

  #begin({ name, key, invitation = null, read = null, readUntil = null, unsent = [], unsure = [] }, retryFirst) {
    const link = HERE.href.replace(/^http/, 'ws') + (invitation === null ? '#' : fragmentOf(invitation));
    const client = this.newClient(link, { name, key, marked: true, retryFirst, catchUp: false, allDeletions: true });
    this.disconnect();
    Object.assign(this, { client, invitation, people: new People(), hasHistory: false });
    this.#read = read;
    this.#lock = new WindowLock(JSON.stringify([PATH, this.name, name]), { granted: () => this.#dial(), lost: () => this.#yield() });
    this.log.begin(client, read, readUntil);
    this.#listen(client);
    this.sendStored(unsure, unsent);
  }

  #listen(client) {
    const on = (type, run) => client.addEventListener(type, (event) => { if (this.client === client) run(event); });
    const timeOf = ({ time, when }) => time ?? (when === 'live' ? Date.now() : null);
    const history = { messages: 0, bytes: 0 };
    on('status', (event) => this.#setState(event));
    on('message', ({ data, uid, time, id, when, arrived = when, isLate }) => {
      const isOld = when === 'history' && this.private !== null; // D4.5
      const event = { data, uid, time, id, isOld, isLate, when: arrived }; // what is late stands where it came, with its own time
      const { message, isNew } = this.log.message(event);
      if (event.when === 'history') {
        history.messages += 1;
        history.bytes += new Blob([event.data]).size;
      }
      if (message.name !== null) this.people.note(message.author, 'wrote', timeOf(event));
      if (isNew && (arrived === 'missed' || when === 'live')) emit('message', this, message);
      emit('change', this);
    });
    on('join', (event) => {
      this.people.note(event.name, 'joined', timeOf(event));
      this.log.joined(event.name, event.when, event.time);
      emit('change', this);
    });
    on('gap', ({ arrived, missing }) => this.log.gap(arrived === undefined ? client.live : arrived === 'live', missing > 0 && client.keep !== undefined));
    on('deleted', ({ includes }) => this.#forgetDeleted(includes));
    on('live', () => {
      this.log.live(this.hasHistory);
      if (!this.hasHistory) server.asked.then(() => this.client === client && this.log.above(missingText(history, server)));
      this.hasHistory = true;
      this.#remember();
      emit('status', this);
    });
    on('sending', ({ message, moved }) => this.log.sent(message, moved));
    on('accepted', ({ message }) => this.log.accepted(message));
  }

  /** Removes deleted messages from the conversation, from the draft and from the browser's storage. */
  #forgetDeleted(includes) {
    const changed = this.log.deleted(includes);
    const id = this.context?.id;
    const endsContext = id !== undefined && (includes(id) || changed.some(({ firstId }) => firstId === id));
    if (endsContext) this.endContext();
    if (changed.length === 0 && !endsContext) return;
    emit('deleted', this, changed);
    emit('change', this);
    save();
  }

  /** The server has let the client in. */
  #remember() {
    const { client, invitation } = this;
    const isNew = this.#isChosen || !this.isKept;
    if (isNew && invitation !== null && this.private === null) invitations.keep(invitation, client);
    this.#isChosen = false;
    this.isKept = this.isLasting;
    this.needsKey = client.key !== '';
    if (isNew) this.keep({ name: client.name });
    this.#retriedAt = 0;
    invitations.resume(client.key);
    saveSoon();
    const opensAll = server.needsKey && invitation === null; // the key of a server opens all its channels
    for (const other of channels.values()) {
      const isRefused = other.refusal !== null;
      if (opensAll && other.state.code === 4001 && (isRefused || other.client.key === '')) {
        other.client.key = client.key;
        Object.assign(other, { invitation: null, remembersKey: this.remembersKey });
      } else if (!isRefused || other.client.key !== client.key) {
        continue;
      }
      other.refusal = null;
      other.connect(false);
    }
  }

  /** A reload counts as the user's request to try a refused invitation again, because a wall display may have no other input. */
  #restoreRefusal({ refusal, retriedAt }) {
    this.#retriedAt = Number(retriedAt) || 0;
    if (typeof refusal !== 'string') return;
    if (IS_RELOAD && this.invitation !== null && Math.abs(Date.now() - this.#retriedAt) > RETRY_PAUSE_MS) this.#retriedAt = Date.now();
    else this.refusal = refusal;
  }

  /** Connects, but not without a key to a server that wants one: its log would show somebody who tries to get in. */
  async #dial() {
    const { client } = this;
    if (client.key === '' || this.refusal !== null) {
      await server.asked;
      if (this.client !== client || !this.#lock.isHeld) return;
      if (this.refusal !== null) return this.#setState({ status: 'refused', code: 4001, reason: this.refusal });
    }
    if (client.key === '') {
      const isNeeded = server.needsKey || (this.needsKey && (server.hasKeys || !server.hasTold));
      if (isNeeded) return this.#setState({ status: 'refused', code: 4001 });
    }
    client.connect();
  }

  /** Another window has the channel. */
  #yield() {
    if (this.client.status === 'joined') this.client.interrupt(); // it notes what may not have arrived
    this.client.close();
    this.#setState({ status: 'elsewhere', text: t('elsewhere') });
  }

  /** What could not be sent under one name is there to be sent under the next one. */
  #takeBackUnsent() {
    const { name, unsent } = this.client;
    const frames = unsent.map(({ data }) => data);
    const texts = frames.filter((frame) => typeof frame === 'string').map((frame) => readText(frame, null, name).text);
    this.draft = [...texts.map((text) => readReference(text)?.text ?? text), this.draft].filter((text) => text !== '').join('\n');
    for (const frame of frames) if (typeof frame !== 'string') this.attachments.addFrame(frame);
  }

  #setState({ status, code, reason = '', text = '', retryIn }) {
    const state = { status, code, reason, retryAt: performance.now() + retryIn, ...this.#advise(code, reason, text) };
    this.state = state;
    if (status === 'connecting') this.log.connecting();
    if (status === 'joined') channels.set(this.name, this);
    if (code === 4001) this.#noteRefusal(state);
    if (text === explainClose(1006, false).text) {
      explainRefusal().then((cause) => {
        if (cause === null || this.state !== state) return;
        state.text = cause;
        emit('status', this);
      });
    }
    emit('status', this);
  }

  /** What a close means for the user: { text, field, isUnknown }, as in server.js. `said` is the sentence of mles.js. */
  #advise(code, reason, said) {
    const { client: { key, name }, invitation } = this;
    if (code === 4000) return { text: t('nameRefused'), field: 'name' };
    if (code === 4001) return explainKey({ reason, said, key, isInvited: invitation !== null, hasKeys: server.hasKeys });
    if (code !== 4002 || invitation?.name) return { text: translate(said) };
    return { text: t('nameTaken', shortName(name)), field: 'name' };
  }

  /** After 4001: the next try does not repeat the mistake, on this channel or another one. The key stays stored. */
  #noteRefusal(state) {
    const { invitation, client: { key } } = this;
    if (invitation !== null) {
      if (state.isUnknown) invitations.suspend(key);
      else if (state.field !== 'name') invitations.refuse(invitation, this.name);
      else if (invitation.name !== '') invitations.offer({ ...invitation, name: '' }); // the user may type the name
    }
    if (!state.isUnknown) return;
    server.needsKey ||= !server.hasKeys;
    const others = [...channels.values()].filter((other) => other !== this && key !== '' && other.client.key === key);
    for (const channel of [this, ...others]) Object.assign(channel, { refusal: key === '' ? null : state.reason, needsKey: true, state });
    for (const other of others) other.disconnect();
    for (const other of others) emit('status', other);
    save(); // the next page must know of the refusal
  }
}
