// SPDX-License-Identifier: MPL-2.0
//
// All texts of the page. To add a language, add its code to LANGUAGES and its text to the end of each row. {0} and {1} stand for
// values. Needs no document.

export const LANGUAGES = ['en', 'de'];

export const STRINGS = {
  direction: ['ltr', 'ltr'], // or 'rtl'

  // The form
  joinAny: ['Join a channel', 'Einem Kanal beitreten'],
  joinNamed: ['Join {0}', '{0} beitreten'],
  leadAny: ['Chat with everyone who joins the same channel.', 'Schreib mit allen, die denselben Kanalnamen haben.'],
  leadInvited: ['You are invited. Choose a channel.', 'Du bist eingeladen. Wähle einen Kanal.'],
  leadBound: ['Your invitation is for this name.', 'Deine Einladung gilt für diesen Namen.'],
  leadName: ['Choose the name that others see.', 'Wähle den Namen, den andere sehen.'],
  yourName: ['Your name', 'Dein Name'],
  channel: ['Channel, or a link to one', 'Kanal oder Link dorthin'],
  keyOptional: ['Key, if you have one', 'Schlüssel, falls du einen hast'],
  keyOfServer: ['Key of this server', 'Schlüssel dieses Servers'],
  remember: ['Remember the key on this device', 'Schlüssel auf diesem Gerät merken'],
  join: ['Join', 'Beitreten'],
  joining: ['Joining…', 'Beitreten…'],
  joinAs: ['Join as {0}', 'Als {0} beitreten'],
  joinOther: ['Join another channel', 'Anderem Kanal beitreten'],
  newPrivate: ['New private channel', 'Neuer privater Kanal'],
  forget: ['Forget this invitation', 'Diese Einladung vergessen'],
  misplacedSecret: ['This has the link of a private channel: paste only the link, into the field for the channel.', 'Das enthält den Link eines privaten Kanals: Füge nur den Link ein, im Feld für den Kanal.'],
  misplacedLink: ['This is a link. Paste it into the field for the channel.', 'Das ist ein Link. Füge ihn im Feld für den Kanal ein.'],
  otherServer: ['This link is for another server. Open it in the browser.', 'Dieser Link gilt für einen anderen Server. Öffne ihn im Browser.'],
  tooManyChannels: ['You have {0} channels. Leave one first.', 'Du hast {0} Kanäle. Verlasse zuerst einen.'],

  // Refusals. In those with {0}, that is `invitation` or `key`.
  invitation: ['This invitation', 'Diese Einladung'],
  key: ['This key', 'Dieser Schlüssel'],
  askAgain: ['Ask the server’s operator for a new invitation.', 'Bitte den Betreiber des Servers um eine neue Einladung.'],
  nameOwned: ['This name belongs to somebody else. Choose another name.', 'Dieser Name gehört jemand anderem. Wähle einen anderen Namen.'],
  keyName: ['{0} is for another name. Type the name that it was made for.', '{0} gilt für einen anderen Namen. Gib diesen Namen ein.'],
  keyChannel: ['{0} is not for this channel. Check the channel’s name, or ask for an invitation to it.', '{0} gilt nicht für diesen Kanal. Prüfe seinen Namen oder bitte um eine Einladung.'],
  keyExpired: ['{0} has expired. {1}', '{0} ist abgelaufen. {1}'],
  keyWithdrawn: ['{0} was revoked. {1}', '{0} wurde zurückgezogen. {1}'],
  keyUnknown: ['{0} was revoked, or its link is incomplete. {1}', '{0} wurde zurückgezogen, oder der Link ist unvollständig. {1}'],
  keyReads: ['{0} no longer lets you write. Join again to go on reading.', '{0} erlaubt kein Schreiben mehr. Tritt erneut bei, um weiter zu lesen.'],
  keyWrites: ['{0} no longer lets you read. Join again to go on writing.', '{0} erlaubt kein Lesen mehr. Tritt erneut bei, um weiter zu schreiben.'],
  needsInvitation: ['This channel needs an invitation or a key. Ask the server’s operator for one.', 'Dieser Kanal braucht eine Einladung oder einen Schlüssel. Frag den Betreiber des Servers.'],
  needsKey: ['This server asks for a key. You can get it from the server’s operator.', 'Dieser Server braucht einen Schlüssel. Frag den Betreiber des Servers.'],
  keyWrong: ['This key is wrong. Ask the server’s operator for the right key.', 'Dieser Schlüssel ist falsch. Frag den Betreiber des Servers.'],
  nameRefused: ['The server does not accept this name or channel. Correct it and join again.', 'Der Server nimmt diesen Namen oder Kanal nicht an. Ändere ihn und tritt erneut bei.'],
  nameTaken: ['Somebody on this channel is called {0}. Choose another name, or close the other window.', 'Jemand in diesem Kanal heißt {0}. Wähle einen anderen Namen oder schließe das andere Fenster.'],
  noWebSocket: ['The server is not accepting more connections, or a proxy does not forward WebSockets.', 'Der Server nimmt gerade keine Verbindungen an, oder ein Proxy reicht WebSockets nicht weiter.'],
  notMles: ['Something other than the server answered. Reload the page: you may need to log in.', 'Statt des Servers antwortet etwas anderes. Lade die Seite neu: Vielleicht musst du dich anmelden.'],

  // The connection
  connecting: ['Connecting…', 'Verbinden…'],
  disconnected: ['Disconnected', 'Nicht verbunden'],
  countdown: ['Disconnected, trying again in {0} s.', 'Nicht verbunden, neuer Versuch in {0} s.'],
  elsewhere: ['Open in another window', 'In einem anderen Fenster geöffnet'],
  useHere: ['Use here', 'Hier öffnen'],
  closeCode: ['Close code {0}', 'Code {0}'],
  joinAgain: ['Join again', 'Erneut beitreten'],
  tryAgain: ['Try again', 'Erneut versuchen'],
  tryNow: ['Try now', 'Jetzt versuchen'],
  change: ['Change name or key', 'Namen oder Schlüssel ändern'],
  onlyRead: ['You can read here, but not write.', 'Du kannst hier lesen, aber nicht schreiben.'],
  onlyWrite: ['You can write here, but you do not see the messages of others.', 'Du kannst hier schreiben, siehst aber die Nachrichten der anderen nicht.'],

  // The list and the header
  channels: ['Channels', 'Kanäle'],
  channelsWithNews: ['Channels, with new messages', 'Kanäle, mit neuen Nachrichten'],
  you: ['You', 'Du'],
  nameAndYou: ['{0} (you)', '{0} (du)'],
  draft: ['Draft', 'Entwurf'],
  people: ['Here lately', 'Zuletzt hier'],
  peopleLead: ['People who joined or wrote. Mles does not show who has left.', 'Wer beigetreten ist oder geschrieben hat. Wer gegangen ist, sagt Mles nicht.'],
  wrote: ['wrote {0}', 'schrieb {0}'],
  joined: ['joined {0}', 'kam {0}'],
  earlier: ['earlier', 'früher'],
  andMore: ['and {0} more', 'und {0} weitere'],
  leave: ['Leave this channel', 'Diesen Kanal verlassen'],
  close: ['Close', 'Schließen'],
  isPrivate: ['Private', 'Privat'],
  copyLink: ['Copy link', 'Link kopieren'],
  linkOpen: ['Link copied. Anyone who opens it can join.', 'Link kopiert. Wer ihn öffnet, kann beitreten.'],
  linkClosed: ['Link copied, without your key. Others need an invitation of their own from the server’s operator.', 'Link kopiert, ohne deinen Schlüssel. Andere brauchen eine eigene Einladung vom Betreiber des Servers.'],
  copyRefused: ['The browser does not let this page copy.', 'Der Browser lässt diese Seite nicht kopieren.'],

  // Questions before a step that cannot be undone
  leaveQuestion: ['Leave {0}?', '{0} verlassen?'],
  forgetQuestion: ['Forget this invitation?', 'Diese Einladung vergessen?'],
  deleteQuestion: ['Delete this message?', 'Diese Nachricht löschen?'],
  cannotBeUndone: ['This cannot be undone.', 'Das lässt sich nicht rückgängig machen.'],
  losesSecret: [
    'This device will delete the secret of the private channel. Without the link, you cannot read its messages again. Save the link first.',
    'Dieses Gerät löscht das Geheimnis des privaten Kanals. Ohne den Link kannst du seine Nachrichten nicht mehr lesen. Sichere zuerst den Link.',
  ],
  losesInvitation: ['This device will delete your invitation. To join again, you need the invitation link.', 'Dieses Gerät löscht deine Einladung. Um wieder beizutreten, brauchst du den Einladungslink.'],
  losesUnsent: ['Text and files that you have not sent will be deleted.', 'Texte und Dateien, die du nicht gesendet hast, werden gelöscht.'],
  leavesChannels: ['You will also leave the channels that use this invitation ({0}).', 'Du verlässt auch die Kanäle, die diese Einladung nutzen ({0}).'],

  // Notifications
  notifyMe: ['Notify me', 'Benachrichtigen'],
  bellOpen: ['You will be notified while this page is open.', 'Du wirst benachrichtigt, solange diese Seite geöffnet ist.'],
  bellClosed: ['You will be notified, even while this page is closed.', 'Du wirst benachrichtigt, auch wenn diese Seite geschlossen ist.'],
  bellTooLong: ['You will be notified only while this page is open: the name or the channel is too long.', 'Du wirst nur benachrichtigt, solange diese Seite geöffnet ist: Der Name oder der Kanal ist zu lang.'],
  bellLost: ['The server can no longer notify this device. You will be notified only while this page is open.', 'Der Server kann dieses Gerät nicht mehr benachrichtigen. Du wirst nur benachrichtigt, solange diese Seite geöffnet ist.'],
  pushExpiring: ['Notifications will stop in 7 days. Open this page to keep them.', 'Die Benachrichtigungen enden in 7 Tagen. Öffne diese Seite, um sie zu behalten.'],
  pushEnded: ['Notifications have stopped. Open this page to turn them on again.', 'Die Benachrichtigungen sind beendet. Öffne diese Seite, um sie wieder einzuschalten.'],
  bellInstall: ['For notifications, tap Share, then Add to Home Screen. Open Mles there, and paste your link.', 'Tippe für Benachrichtigungen auf Teilen, dann auf Zum Home-Bildschirm. Öffne Mles dort und füge deinen Link ein.'],
  offer: ['Get a notification when someone replies?', 'Benachrichtigen, wenn jemand antwortet?'],
  notNow: ['Not now', 'Nicht jetzt'],
  aMessage: ['New message', 'Neue Nachricht'],
  bellOff: ['No more notifications from this channel.', 'Keine Benachrichtigungen mehr aus diesem Kanal.'],
  bellBlocked: ['The browser blocks notifications from this page. You can allow them in its settings for this site.', 'Der Browser blockiert Benachrichtigungen dieser Seite. Du kannst sie in seinen Einstellungen erlauben.'],
  bellImpossible: ['This browser cannot notify you of messages here.', 'Dieser Browser kann dich hier nicht benachrichtigen.'],

  // The conversation
  conversation: ['Conversation', 'Unterhaltung'],
  loading: ['Loading earlier messages…', 'Frühere Nachrichten werden geladen…'],
  empty: ['There are no messages here.', 'Hier gibt es keine Nachrichten.'],
  emptyLead: ['Write one, or bring others here.', 'Schreib eine oder hol andere dazu.'],
  today: ['Today', 'Heute'],
  yesterday: ['Yesterday', 'Gestern'],
  new: ['New', 'Neu'],
  latest: ['Latest', 'Neueste'],
  oneNew: ['1 new message', '1 neue Nachricht'],
  manyNew: ['{0} new messages', '{0} neue Nachrichten'],
  haveJoined: ['{0} joined', 'Dazugekommen: {0}'],
  gap: ['Messages may be missing here.', 'Hier fehlen vielleicht Nachrichten.'],
  gapOrDeleted: ['Messages are missing here, or were deleted.', 'Hier fehlen Nachrichten, oder sie wurden gelöscht.'],
  historyFull: ['Older messages are not kept.', 'Ältere Nachrichten werden nicht aufbewahrt.'],
  historyHeavy: ['Older photos may be missing: this channel is nearly full.', 'Ältere Fotos fehlen vielleicht: Dieser Kanal ist fast voll.'],
  unknownSender: ['Unknown sender', 'Unbekannter Absender'],
  via: [' via {0}', ' über {0}'],
  cut: ['… ({0} more characters)', '… ({0} weitere Zeichen)'],
  emptyMessage: ['Empty message', 'Leere Nachricht'],
  binary: ['Binary message', 'Binäre Nachricht'],
  original: ['Original message', 'Original'],
  image: ['Image', 'Bild'],
  imageFrom: ['Image from {0}', 'Bild von {0}'],
  imageUnreadable: ['An image that this browser cannot show', 'Ein Bild, das dieser Browser nicht zeigen kann'],
  imageHuge: ['Image of {0} × {1} pixels: too large to be shown', 'Bild mit {0} × {1} Pixeln: zu groß zum Zeigen'],
  download: ['Download', 'Speichern'],
  arrived: ['Arrived at the server', 'Beim Server angekommen'],
  waits: ['Not confirmed yet', 'Noch nicht bestätigt'],
  pending: ['Waiting to be sent', 'Wartet auf das Senden'],
  checking: ['Checking whether it arrived', 'Ankunft wird geprüft'],
  doubt: ['May not have arrived', 'Vielleicht nicht angekommen'],
  large: ['Larger than this server takes ({0})', 'Zu groß für diesen Server ({0})'],
  sendAgain: ['Send again', 'Erneut senden'],

  // Search, and the menu of a message
  search: ['Search', 'Suchen'],
  found: ['Found in what this page has: {0}', 'Gefunden in dem, was diese Seite hat: {0}'],
  foundMany: ['Found: {0}. These are the latest {1}.', 'Gefunden: {0}. Dies sind die neuesten {1}.'],
  actions: ['Reply, and more', 'Antworten und mehr'],
  reply: ['Reply', 'Antworten'],
  copy: ['Copy text', 'Text kopieren'],
  copied: ['Copied.', 'Kopiert.'],
  correct: ['Edit', 'Bearbeiten'],
  corrected: ['edited', 'bearbeitet'],
  delete: ['Delete', 'Löschen'],
  deleted: ['Deleted', 'Gelöscht'],
  takenBack: ['Retracted', 'Zurückgenommen'],
  cancel: ['Cancel', 'Abbrechen'],

  // Deleting
  takeBackLimit: [
    'This server cannot delete messages. The page will only retract the message: the server and other programs will still have it.',
    'Dieser Server kann keine Nachrichten löschen. Die Seite nimmt die Nachricht nur zurück: Der Server und andere Programme haben sie weiterhin.',
  ],
  deleteLimit: [
    'Copies can remain in other programs, in backups and in replies that quote the message.',
    'Kopien können in anderen Programmen, in Sicherungen und in Antworten bleiben, die die Nachricht zitieren.',
  ],
  deletedAll: ['The message was deleted from the server.', 'Die Nachricht wurde vom Server gelöscht.'],
  deletedEdits: ['The edited text was deleted. The server may still have the original message.', 'Der bearbeitete Text wurde gelöscht. Die ursprüngliche Nachricht hat der Server vielleicht noch.'],
  deletedPartly: ['Only some versions of the edited message were deleted.', 'Nur einige Fassungen der bearbeiteten Nachricht wurden gelöscht.'],
  deletedUnstored: ['The server could not save the deletion, so the message may return after a restart.', 'Der Server konnte die Löschung nicht speichern. Nach einem Neustart kann die Nachricht wieder erscheinen.'],
  onlyRetracted: ['The message was only retracted.', 'Die Nachricht wurde nur zurückgenommen.'],
  willRetract: ['The message will be retracted when the connection returns.', 'Die Nachricht wird zurückgenommen, sobald die Verbindung wieder besteht.'],
  deleteForbidden: ['The server does not let you delete it. Ask a moderator or the operator.', 'Der Server erlaubt dir nicht, sie zu löschen. Frag einen Moderator oder den Betreiber.'],
  deleteLimited: ['You have deleted too many messages. Choose Delete again in a minute.', 'Du hast zu viele Nachrichten gelöscht. Wähle in einer Minute erneut Löschen.'],
  deleteUnknown: ['The server did not find the message to delete.', 'Der Server hat die Nachricht zum Löschen nicht gefunden.'],
  deleteUnsupported: ['The server cannot delete messages on this channel.', 'Der Server kann in diesem Kanal keine Nachrichten löschen.'],
  deleteFailed: ['The server has not confirmed the deletion. Choose Delete again later.', 'Der Server hat die Löschung nicht bestätigt. Wähle später erneut Löschen.'],

  // Writing
  message: ['Message', 'Nachricht'],
  send: ['Send', 'Senden'],
  attach: ['Add photos or files', 'Fotos oder Dateien hinzufügen'],
  remove: ['Remove', 'Entfernen'],
  preparing: ['Preparing…', 'Wird vorbereitet…'],
  preparingMany: ['Preparing {0} of {1}…', '{0} von {1} wird vorbereitet…'],
  textTooLong: ['This text is too long: {0} is the most that can be sent.', 'Dieser Text ist zu lang: Es können höchstens {0} gesendet werden.'],
  tooManyFiles: ['You can send {0} files at a time. Send these first.', 'Es können {0} Dateien auf einmal gesendet werden. Sende zuerst diese.'],
  fileTooLarge: ['This file is too large: {0} is the most that can be sent.', 'Diese Datei ist zu groß: Es können höchstens {0} gesendet werden.'],
  imageDamaged: ['This image is damaged: the browser cannot read it.', 'Dieses Bild ist beschädigt: Der Browser kann es nicht lesen.'],
  fileUnreadable: ['The browser cannot read this file. Pack a folder into a ZIP file first.', 'Der Browser kann diese Datei nicht lesen. Packe einen Ordner zuerst in eine ZIP-Datei.'],
  fileNotKept: ['Too large for the history: only people who are online now will get it', 'Zu groß für den Verlauf: Nur wer jetzt da ist, bekommt sie'],
  progress: ['{0} of {1}', '{0} von {1}'],
  imageUnknown: [
    'This browser cannot remove location data from this photo. Save it as JPEG first, or pack it into a ZIP file to send it unchanged.',
    'Dieser Browser kann die Standortdaten nicht aus diesem Foto entfernen. Speichere es zuerst als JPEG, oder packe es in eine ZIP-Datei, um es unverändert zu senden.',
  ],
  imageReduced: ['Reduced to {0} × {1} pixels', 'Auf {0} × {1} Pixel verkleinert'],
  imageCompressed: ['Compressed, without metadata', 'Komprimiert, ohne Metadaten'],
  animationLost: ['Only the first frame of the animation is sent', 'Nur das erste Bild der Animation wird gesendet'],
  metadataRemoved: ['Metadata removed, such as location and title', 'Metadaten wie Standort und Titel entfernt'],
  mayKeepLocation: ['May contain location data that this page cannot remove', 'Enthält vielleicht Standortdaten, die diese Seite nicht entfernen kann'],
  imageTooWide: ['This image has {0} million pixels, too many for this browser. Make it smaller first.', 'Dieses Bild hat {0} Millionen Pixel, zu viele für diesen Browser. Verkleinere es zuerst.'],

  // Sentences of mles.js and chat.js. translate() finds them by their English text.
  noName: ['The name is missing.', 'Der Name fehlt.'],
  longName: ['The name or the channel is too long.', 'Der Name oder der Kanal ist zu lang.'],
  colon: ['A name cannot contain a colon followed by a space.', 'Ein Name darf keinen Doppelpunkt mit Leerzeichen enthalten.'],
  character: ['There is a character that cannot be sent.', 'Ein Zeichen kann nicht gesendet werden.'],
  unreachable: ['The server cannot be reached.', 'Der Server ist nicht erreichbar.'],
  ended: ['The server ended the connection.', 'Der Server hat die Verbindung beendet.'],
  away: ['The server went away.', 'Der Server ist nicht mehr da.'],
  lost: ['The connection was lost.', 'Die Verbindung ist abgerissen.'],
  oversized: ['A message was larger than this server takes.', 'Eine Nachricht war zu groß für diesen Server.'],
  restarting: ['The server is restarting.', 'Der Server startet neu.'],
  full: ['The server is full at the moment.', 'Der Server ist gerade voll.'],
  stale: ['The server still has the connection that was lost.', 'Der Server hat die abgerissene Verbindung noch.'],
  silent: ['The server heard nothing from this client for too long.', 'Der Server hat zu lange nichts von dieser Seite gehört.'],
};

/** The first of the wanted languages that the table has, such as `de` for `de-AT`; else English. */
export const chooseLanguage = (wanted) => wanted.map((tag) => tag?.split('-')[0]).find((code) => LANGUAGES.includes(code)) ?? 'en';

/** By `?lang=` in the address, or by the browser's settings. */
export const LANGUAGE = chooseLanguage(globalThis.location ? [new URLSearchParams(location.search).get('lang'), ...navigator.languages] : []);

const ofRow = (row) => row[LANGUAGES.indexOf(LANGUAGE)] ?? row[0];

/** A text as a list of strings and values, which may be elements. */
export const parts = (key, ...values) => ofRow(STRINGS[key]).split(/\{(\d)\}/).map((part, at) => (at % 2 === 0 ? part : values[part]));

export const t = (key, ...values) => parts(key, ...values).join('');

/** An English sentence of the library in the page's language. Those about faults in the protocol stay English. */
export const translate = (sentence) => ofRow(Object.values(STRINGS).find(([english]) => english === sentence) ?? [sentence]);
