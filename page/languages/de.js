// SPDX-License-Identifier: MPL-2.0
//
// German, machine-translated from en.js. A native speaker has not reviewed it.

export default {
  direction: 'ltr',

  // The form
  joinAny: 'Einem Kanal beitreten',
  joinNamed: '{0} beitreten',
  leadAny: 'Schreib mit allen, die denselben Kanalnamen haben.',
  leadInvited: 'Du bist eingeladen. Wähle einen Kanal.',
  suggestions: 'Deine Einladung gilt auch für:',
  moreChannels: 'Deine Einladung gilt auch für {0}. Wähle dafür „{1}“.',
  leadBound: 'Deine Einladung gilt für diesen Namen.',
  leadName: 'Wähle den Namen, den andere sehen.',
  yourName: 'Dein Name',
  channel: 'Kanal oder Link dorthin',
  keyOptional: 'Schlüssel, falls du einen hast',
  keyOfServer: 'Schlüssel dieses Servers',
  remember: 'Mich und den Schlüssel auf diesem Gerät merken',
  storageAdvice:
    'Safari kann diese Daten nach einer Woche ohne Besuch löschen. Bewahre deinen Link auf, oder füge diese Seite zum Home-Bildschirm hinzu.',
  historyAdvice:
    'Der Verlauf des Browsers behält den geöffneten Link. Nutze auf einem gemeinsamen Computer ein privates Fenster.',
  remembersOther: 'Dieser Browser merkt sich eine andere Person.',
  join: 'Beitreten',
  joining: 'Beitreten…',
  joinAs: 'Als {0} beitreten',
  joinOther: 'Anderem Kanal beitreten',
  newPrivate: 'Neuer privater Kanal',
  forget: 'Diese Einladung vergessen',
  misplacedSecret:
    'Das enthält den Link eines privaten Kanals: Füge nur den Link ein, im Feld für den Kanal.',
  secretAsChannel:
    'Das sieht aus wie das Geheimnis eines privaten Kanals: Füge den ganzen Link ein.',
  misplacedLink: 'Das ist ein Link. Füge ihn im Feld für den Kanal ein.',
  otherServer: 'Dieser Link gilt für einen anderen Server. Öffne ihn im Browser.',
  tooManyChannels: 'Du hast {0} Kanäle. Verlasse zuerst einen.',

  // Refusals. In those with {0}, that is `invitation` or `key`.
  invitation: 'Diese Einladung',
  key: 'Dieser Schlüssel',
  askAgain: 'Bitte den Betreiber des Servers um eine neue Einladung.',
  nameOwned: 'Dieser Name gehört jemand anderem. Wähle einen anderen Namen.',
  keyName: '{0} gilt für einen anderen Namen. Gib diesen Namen ein.',
  keyChannel: '{0} gilt nicht für diesen Kanal. Prüfe seinen Namen oder bitte um eine Einladung.',
  keyRenamed:
    'Dieser Schlüssel gilt für einen anderen Namen, der jetzt eingetragen ist. Tritt erneut bei, um ihn zu verwenden.',
  channelRemoved:
    'Dein Zugang zu diesem Kanal wurde entfernt. Frage den Betreiber des Servers, wenn du ihn noch brauchst.',
  keyExpired: '{0} ist abgelaufen oder wurde zurückgezogen. {1}',
  keyWithdrawn: '{0} wurde zurückgezogen. {1}',
  keyUnknown: '{0} wurde zurückgezogen, oder der Link ist unvollständig. {1}',
  keyReads: '{0} erlaubt kein Schreiben mehr. Tritt erneut bei, um weiter zu lesen.',
  keyWrites: '{0} erlaubt kein Lesen mehr. Tritt erneut bei, um weiter zu schreiben.',
  needsInvitation:
    'Dieser Kanal braucht eine Einladung oder einen Schlüssel. Frag den Betreiber des Servers.',
  needsKey: 'Dieser Server braucht einen Schlüssel. Frag den Betreiber des Servers.',
  keyWrong: 'Dieser Schlüssel ist falsch. Frag den Betreiber des Servers.',
  nameRefused:
    'Der Server nimmt diesen Namen oder Kanal nicht an. Ändere ihn und tritt erneut bei.',
  nameTaken:
    'Jemand in diesem Kanal heißt schon {0}. Wähle einen anderen Namen. Wenn du das auf einem anderen Gerät bist, kopple die Geräte oder schließe die Seite dort.',
  noWebSocket:
    'Der Server nimmt gerade keine Verbindungen an, oder ein Proxy reicht WebSockets nicht weiter.',
  notMles:
    'Statt des Servers antwortet etwas anderes. Lade die Seite neu: Vielleicht musst du dich anmelden.',

  // The connection
  connecting: 'Verbinden…',
  disconnected: 'Nicht verbunden',
  countdown: 'Nicht verbunden, neuer Versuch in {0} s.',
  elsewhere: 'In einem anderen Fenster geöffnet',
  useHere: 'Hier öffnen',
  closeCode: 'Code {0}',
  joinAgain: 'Erneut beitreten',
  tryAgain: 'Erneut versuchen',
  tryNow: 'Jetzt versuchen',
  bypass: 'Zertifikat oder Anmeldung prüfen',
  change: 'Namen oder Schlüssel ändern',
  onlyRead: 'Du kannst hier lesen, aber nicht schreiben.',
  onlyWrite: 'Du kannst hier schreiben, siehst aber die Nachrichten der anderen nicht.',
  newVersion: 'Eine neue Version dieser Seite ist verfügbar.',
  reload: 'Neu laden',
  copyFailed: 'Dieses Gerät kann keine Nachrichten speichern. Sie sind offline nicht verfügbar.',

  // The list and the header
  channels: 'Kanäle',
  channelsWithNews: 'Kanäle, mit neuen Nachrichten',
  you: 'Du',
  nameAndYou: '{0} (du)',
  activeLately: 'Zuletzt aktiv: {0}',
  draft: 'Entwurf',
  people: 'Zuletzt hier',
  peopleLead: 'Wer beigetreten ist oder geschrieben hat. Wer gegangen ist, sagt Mles nicht.',
  wrote: 'schrieb {0}',
  joined: 'kam {0}',
  earlier: 'früher',
  andMore: 'und {0} weitere',
  leave: 'Diesen Kanal verlassen',
  signOut: 'Abmelden',
  close: 'Schließen',
  isPrivate: 'Privat',
  copyLink: 'Link kopieren',
  linkOpen: 'Link kopiert. Wer ihn öffnet, kann beitreten.',
  linkClosed:
    'Link kopiert, ohne deinen Schlüssel. Andere brauchen eine eigene Einladung vom Betreiber des Servers.',
  inviteCommand:
    'Jede Person braucht einen eigenen Link. Dieser Befehl gibt auf dem Server einen aus:',
  inviteAdvice:
    'Ersetze „friend“ durch den Namen der Person, in einem Wort. Läuft der Server als Dienst, beginne mit sudo.',
  copyCommand: 'Befehl kopieren',
  copyRefused: 'Der Browser lässt diese Seite nicht kopieren.',

  // Questions before a step that cannot be undone
  leaveQuestion: '{0} verlassen?',
  signOutQuestion: 'Auf diesem Gerät abmelden?',
  visitorQuestion: 'Als andere Person fortfahren?',
  forgetQuestion: 'Diese Einladung vergessen?',
  deleteQuestion: 'Diese Nachricht löschen?',
  secretQuestion: 'Diesen geheimen Link hier senden?',
  cannotBeUndone: 'Das lässt sich nicht rückgängig machen.',
  secretWarning:
    'Der Link enthält einen Schlüssel oder ein Geheimnis. Alle, die diesen Kanal lesen können, könnten ihn benutzen.',
  signOutWarning:
    'Dieses Gerät vergisst alle deine Kanäle und Schlüssel. Deine anderen Geräte behalten ihre. Schließe auch deine anderen Tabs.',
  losesSecret:
    'Dieses Gerät löscht das Geheimnis des privaten Kanals. Ohne den Link kannst du seine Nachrichten nicht mehr lesen. Sichere zuerst den Link.',
  losesInvitation:
    'Dieses Gerät löscht deine Einladung. Um wieder beizutreten, brauchst du den Einladungslink.',
  losesPairing:
    'Dieses Gerät löscht die Kopplung und ihren Schlüssel. Um es wieder zu koppeln, brauchst du den Link.',
  losesUnsent: 'Texte und Dateien, die du nicht gesendet hast, werden gelöscht.',
  losesCopy:
    'Dieses Gerät löscht seine Kopie der Nachrichten. Der Server hat vielleicht nicht mehr alle.',
  leavesChannels: 'Du verlässt auch die Kanäle, die diese Einladung nutzen ({0}).',

  // Notifications
  notifyMe: 'Benachrichtigen',
  notifications: 'Benachrichtigungen',
  bellAll: 'Alle Nachrichten',
  bellMentions: 'Erwähnungen und dringende Nachrichten',
  bellNone: 'Aus',
  installAdvice:
    'Installiere diese Seite über das Menü deines Browsers. Sonst kann er ihre Benachrichtigungen beenden, wenn du sie selten öffnest.',
  quietChannel: 'Ruhiger Kanal',
  quietLead:
    'Nur Erwähnungen und dringende Nachrichten zählen als ungelesen und rücken den Kanal nach oben. Benachrichtigungen bleiben unverändert.',
  bellOpen: 'Du wirst benachrichtigt, solange diese Seite geöffnet ist.',
  bellClosed: 'Du wirst benachrichtigt, auch wenn diese Seite geschlossen ist.',
  bellAsBefore: 'Deine bisherige Einstellung gilt noch, bis diese Seite den Server erreicht hat.',
  bellLost: 'Der Server kann dieses Gerät nicht mehr benachrichtigen.',
  pushExpiring: 'Hier war es lange ruhig. Die Benachrichtigungen sind weiterhin eingeschaltet.',
  pushEnded: 'Die Benachrichtigungen sind beendet. Öffne diese Seite, um sie wieder einzuschalten.',
  bellInstall:
    'Tippe für Benachrichtigungen auf Teilen, dann auf Zum Home-Bildschirm. Öffne Mles dort und füge deinen Link ein.',
  offer: 'Benachrichtigen, wenn jemand antwortet?',
  notNow: 'Nicht jetzt',
  aMessage: 'Neue Nachricht',
  aDeletion: 'Nachricht gelöscht',
  bellNever: 'Du wirst über diesen Kanal nicht benachrichtigt.',
  bellNoAccess: 'Dein Schlüssel erlaubt nicht, ihn zu lesen.',
  pushUntrusted: 'Für mehr braucht der Server ein Zertifikat, dem dieser Browser vertraut.',
  pushUnsupported: 'Dieser Browser oder dieses Fenster kann keine Push-Nachrichten empfangen.',
  pushNotOffered: 'Der Server sendet keine Push-Nachrichten.',
  pushRefused: 'Der Browser konnte sich nicht bei seinem Push-Dienst anmelden.',
  pushUnlisted: 'Der Server nutzt den Push-Dienst dieses Browsers nicht.',
  pushRejected: 'Der Push-Dienst des Browsers hat die letzte Benachrichtigung abgelehnt.',
  pushNotRemembered: 'Dieses Gerät merkt sich den Kanal nicht.',
  pushTooLong: 'Für mehr ist der Name oder der Kanal zu lang.',
  pushUnreachable: 'Der Server hat noch nicht geantwortet.',
  offerUsual: 'Hier benachrichtigen, wie in deinen anderen Kanälen?',
  bellBlocked:
    'Der Browser blockiert Benachrichtigungen dieser Seite. Du kannst sie in seinen Einstellungen erlauben.',
  bellImpossible: 'Dieser Browser kann dich hier nicht benachrichtigen.',

  // Charts
  chart: 'Diagramm',
  chartHour: 'Stunde',
  chartDay: 'Tag',
  chartWeek: 'Woche',
  messages: 'Nachrichten',
  chartValue: 'Messwert',
  chartEmpty: 'Keine Messwerte in diesem Zeitraum',
  chartNoValue: 'Kein Wert',
  chartFailing: 'Keine neuen Werte. Letzter Wert: {0}',
  chartLeftOut: 'Nachrichten ohne eindeutigen Messwert sind ausgelassen: {0}.',
  chartCut: 'Ein Diagramm zeigt höchstens {0} Nachrichten, daher beginnt dieses am {1}.',
  chartLimits:
    'Werte jenseits von {0} Feldern, in Listen mit mehr als {1} Einträgen oder unterhalb von {2} Ebenen fehlen.',
  chartFailed: 'Ältere Messwerte konnten nicht geladen werden.',

  // The conversation
  conversation: 'Unterhaltung',
  loading: 'Frühere Nachrichten werden geladen…',
  empty: 'Hier gibt es keine Nachrichten.',
  emptyLead: 'Schreib eine oder hol andere dazu.',
  today: 'Heute',
  yesterday: 'Gestern',
  new: 'Neu',
  latest: 'Neueste',
  oneNew: '1 neue Nachricht',
  manyNew: '{0} neue Nachrichten',
  atLeastNew: '{0}+ neue Nachrichten',
  haveJoined: 'Dazugekommen: {0}',
  gap: 'Hier fehlen vielleicht Nachrichten.',
  gapOrDeleted: 'Hier fehlen Nachrichten, oder sie wurden gelöscht.',
  historyFull: 'Ältere Nachrichten werden nicht aufbewahrt.',
  historyHeavy: 'Ältere Fotos fehlen vielleicht: Dieser Kanal ist fast voll.',
  keptFor: 'Aufbewahrung der Nachrichten auf dem Server: {0}.',
  keptForever: 'Es gibt keine früheren Nachrichten zum Anzeigen.',
  keptLatest: 'Der Server bewahrt nur die neueste Nachricht auf.',
  loadingNewer: 'Spätere Nachrichten werden geladen…',
  loadFailed: 'Weitere Nachrichten konnten nicht geladen werden.',
  messageUnavailable: 'Diese Nachricht ist nicht verfügbar.',
  notLoaded: 'Foto oder Datei',
  longText: 'Lange Nachricht',
  payloadLoading: 'Wird geladen…',
  payloadLoad: 'Laden ({0})',
  payloadFailed: 'Konnte nicht geladen werden.',
  payloadGone: 'Auf dem Server nicht mehr verfügbar',
  voiceMessage: 'Sprachnachricht',
  cannotPlay: 'Dieser Browser kann die Datei nicht abspielen. Du kannst sie speichern.',
  unknownSender: 'Unbekannter Absender',
  via: ' über {0}',
  cut: '… ({0} weitere Zeichen)',
  emptyMessage: 'Leere Nachricht',
  binary: 'Binäre Nachricht',
  original: 'Original',
  image: 'Bild',
  imageFrom: 'Bild von {0}',
  imageUnreadable: 'Ein Bild, das dieser Browser nicht zeigen kann',
  imageHuge: 'Bild mit {0} × {1} Pixeln: zu groß zum Zeigen',
  download: 'Speichern',
  arrived: 'Beim Server angekommen',
  waits: 'Noch nicht bestätigt',
  pending: 'Wartet auf das Senden',
  cancelling: 'Wird abgebrochen…',
  cancelTooLate: 'Die Datei war schon angekommen. Sie lässt sich in ihrem Menü löschen.',
  checking: 'Ankunft wird geprüft',
  unstored: 'Zugestellt, aber vielleicht nicht auf dem Server gespeichert',
  changeUnstored:
    'Deine Änderung wurde zugestellt, aber vielleicht nicht auf dem Server gespeichert',
  doubt: 'Vielleicht nicht angekommen',
  messageRefused: 'Vom Server abgelehnt',
  large: 'Zu groß für diesen Server ({0})',
  sendAgain: 'Erneut senden',
  discard: 'Verwerfen',
  notStored: 'Wartet auf das Senden. Lass diese Seite geöffnet.',

  // Search, and the menu of a message
  search: 'Suchen',
  found: 'Gefunden: {0}',
  foundMany: 'Bisher gefunden: {0}',
  searching: 'Suche läuft…',
  searchOlder: 'Ältere Nachrichten durchsuchen',
  searchFailed:
    'Die Suche auf dem Server ist fehlgeschlagen. Diese Ergebnisse stammen von diesem Gerät.',
  searchPrivate: 'Ältere Nachrichten privater Kanäle sind noch nicht auf diesem Gerät.',
  searchLoad: 'Texte laden und durchsuchen',
  searchLoading: 'Nachrichten werden geladen: {0}',
  actions: 'Antworten und mehr',
  react: 'Reagieren',
  reactions: 'Reaktionen',
  reactionRemoved: 'Reaktion entfernt',
  mentionsYou: 'Erwähnt dich',
  priorityUrgent: 'Dringend',
  priorityHigh: 'Hohe Priorität',
  tags: 'Schlagwörter',
  reply: 'Antworten',
  copy: 'Text kopieren',
  copied: 'Kopiert.',
  correct: 'Bearbeiten',
  cleared: 'erledigt',
  resolved: 'behoben',
  updated: 'aktualisiert',
  caption: 'Bildtext (optional)',
  corrected: 'bearbeitet',
  delete: 'Löschen',
  deleted: 'Gelöscht',
  takenBack: 'Zurückgenommen',
  cancel: 'Abbrechen',

  // Deleting
  takeBackLimit:
    'Dieser Server kann keine Nachrichten löschen. Die Seite nimmt die Nachricht nur zurück: Der Server und andere Programme haben sie weiterhin.',
  deleteLimit:
    'Kopien können in anderen Programmen, in Sicherungen und in Antworten bleiben, die die Nachricht zitieren.',
  deletedAll: 'Die Nachricht wurde vom Server gelöscht.',
  deletedEdits:
    'Der bearbeitete Text wurde gelöscht. Die ursprüngliche Nachricht hat der Server vielleicht noch.',
  deletedPartly: 'Nur einige Fassungen der bearbeiteten Nachricht wurden gelöscht.',
  deletedUnstored:
    'Der Server konnte die Löschung nicht speichern. Nach einem Neustart kann die Nachricht wieder erscheinen.',
  onlyRetracted: 'Die Nachricht wurde nur zurückgenommen.',
  willDelete:
    'Die Nachricht ist noch nicht gelöscht. Diese Seite löscht sie, sobald sie den Server erreicht.',
  deleteForbidden:
    'Der Server erlaubt dir nicht, sie zu löschen. Frag einen Moderator oder den Betreiber.',
  deleteLimited: 'Du hast zu viele Nachrichten gelöscht. Diese Seite macht in einer Minute weiter.',
  deleteUnknown: 'Der Server hat die Nachricht zum Löschen nicht gefunden.',
  deleteUnsupported: 'Der Server kann in diesem Kanal keine Nachrichten löschen.',

  // Writing
  message: 'Nachricht',
  send: 'Senden',
  attach: 'Fotos oder Dateien hinzufügen',
  record: 'Sprachnachricht aufnehmen',
  recording: 'Aufnahme läuft',
  recordingEnded: 'Aufnahme beendet',
  recordSend: 'Sprachnachricht senden',
  recordDiscard: 'Sprachnachricht verwerfen',
  recordUnsupported: 'Dieser Browser kann hier keinen Ton aufnehmen.',
  recordPermission:
    'Der Browser blockiert das Mikrofon. Du kannst es in den Einstellungen für diese Website erlauben.',
  recordNoMicrophone: 'Es wurde kein Mikrofon gefunden.',
  recordMicrophoneBusy: 'Ein anderes Programm verwendet das Mikrofon.',
  recordEmpty: 'Die Aufnahme ist leer.',
  recordFailed: 'Die Aufnahme ist fehlgeschlagen.',
  remove: 'Entfernen',
  preparing: 'Wird vorbereitet…',
  preparingMany: '{0} von {1} wird vorbereitet…',
  textTooLong: 'Dieser Text ist zu lang: Es können höchstens {0} gesendet werden.',
  tooManyFiles: 'Es können {0} Dateien auf einmal gesendet werden. Sende zuerst diese.',
  fileLimit:
    'Sende eine kleinere Datei, oder bitte den Betreiber des Servers, max-message zu erhöhen.',
  fileTooLarge: 'Diese Datei ist zu groß: Es können höchstens {0} gesendet werden.',
  imageDamaged: 'Dieses Bild ist beschädigt: Der Browser kann es nicht lesen.',
  fileUnreadable:
    'Der Browser kann diese Datei nicht lesen. Packe einen Ordner zuerst in eine ZIP-Datei.',
  fileNotKept: 'Zu groß für den Verlauf: Nur wer jetzt da ist, bekommt sie',
  progress: '{0} von {1}',
  imageUnknown:
    'Dieser Browser kann die Standortdaten nicht aus diesem Foto entfernen. Speichere es zuerst als JPEG, oder packe es in eine ZIP-Datei, um es unverändert zu senden.',
  canvasBlocked:
    'Dieser Browser blockiert das Canvas, mit dem die Seite Fotos vorbereitet. Erlaube den Canvas-Zugriff über das Symbol in der Adressleiste, und füge das Foto erneut hinzu.',
  imageReduced: 'Auf {0} × {1} Pixel verkleinert',
  imageCompressed: 'Komprimiert, ohne Metadaten',
  animationLost: 'Nur das erste Bild der Animation wird gesendet',
  metadataRemoved: 'Metadaten wie Standort und Titel entfernt',
  mayKeepLocation: 'Enthält vielleicht Standortdaten, die diese Seite nicht entfernen kann',
  imageTooWide:
    'Dieses Bild hat {0} Millionen Pixel, zu viele für diesen Browser. Verkleinere es zuerst.',

  // Invalid names, and why a connection has ended
  noName: 'Der Name fehlt.',
  longName: 'Der Name oder der Kanal ist zu lang.',
  colon: 'Ein Name darf keinen Doppelpunkt mit Leerzeichen enthalten.',
  character: 'Ein Zeichen kann nicht gesendet werden.',
  unreachable: 'Der Server ist nicht erreichbar.',
  ended: 'Der Server hat die Verbindung beendet.',
  away: 'Der Server ist nicht mehr da.',
  lost: 'Die Verbindung ist abgerissen.',
  oversized: 'Eine Nachricht war zu groß für diesen Server.',
  restarting: 'Der Server startet neu.',
  full: 'Der Server ist gerade voll.',
  stale: 'Der Server hat die abgerissene Verbindung noch.',
  silent: 'Der Server hat zu lange nichts von dieser Seite gehört.',
  tooSlow: 'Diese Seite konnte mit dem Kanal nicht Schritt halten.',
  timedOut: 'Der Server hat zu lange auf diese Seite gewartet.',
  protocolError: 'Der Server und diese Seite haben sich nicht verstanden.',
  allDevicesInUse:
    'Diese Einladung wird auf zu vielen Geräten verwendet. Schließe die Seite auf einem davon.',

  // Private channels
  untitled: 'Privater Kanal',
  about: 'Worum geht es?',
  create: 'Kanal erstellen',
  openInstead: 'Lieber einem offenen Kanal beitreten',
  rememberMe: 'Auf diesem Gerät merken',
  onlyLink:
    'Nur wer den Link hat, kann mitlesen: alles, auch Jahre später. Wer ihn hat, kann auch unter jedem Namen schreiben.',
  owner:
    'Der Betreiber dieses Servers sieht weiterhin, wer sich wann verbindet und wie viel schreibt, und kann Nachrichten zurückhalten. Er könnte auch diese Seite ändern und so den Link erfahren.',
  damagedLink:
    'Dieser Link ist unvollständig oder beschädigt. Bitte ein Mitglied des Kanals um den ganzen Link.',
  exposedLink:
    'In diesem Link steht ?secret=, daher hat der Server das Geheimnis vielleicht gesehen. Im richtigen Link steht #secret=. Bitte um einen neuen privaten Kanal.',
  noCrypto:
    'Der Browser kann hier nicht verschlüsseln. Ein privater Kanal braucht eine Adresse mit https.',
  boundKey:
    'Dieser Schlüssel gilt für einen Namen. In einem privaten Kanal geht er nur als Teil eines Links mit diesem Namen.',
  wireName: 'Der Server kennt diesen Kanal als {0}.',
  invitationFirst: 'Öffne zuerst deine Einladung und dann noch einmal diesen Link.',
  invite: 'Einladen',
  inviteTo: 'Zu {0} einladen',
  qrCode: 'QR-Code des Links',
  inviteLead:
    'Scanne ihn mit einem Telefon oder verschicke den Link. Wer ihn hat, kann auch Früheres lesen. Er ist der einzige Zugang: Niemand kann ihn wiederherstellen.',
  inviteClosed: 'Dein Schlüssel ist nicht darin: Andere brauchen einen eigenen.',
  theLink: 'Link',
  share: 'Link teilen',
  oneUnreadable: '1 Nachricht konnte nicht gelesen werden.',
  manyUnreadable: '{0} Nachrichten konnten nicht gelesen werden.',

  // Several devices
  blocked: 'Der Betreiber hat dieses Gerät für eine Weile gesperrt.',
  reservedName: 'Vom Betreiber reservierter Name',
  lacksSecret:
    'Dies ist ein privater Kanal. Öffne den Link mit seinem Geheimnis, um hier zu lesen und zu schreiben.',
  tooManyPrivate:
    'Du hast so viele private Kanäle erstellt, wie der Server erlaubt. Bitte den Betreiber, die Grenze zu erhöhen.',
  addDevice: 'Gerät hinzufügen',
  pairingLead:
    'Scanne diesen Code mit deinem anderen Gerät oder öffne dort den Link. Deine Geräte teilen dann ihre Kanäle und was du gelesen hast.',
  pairingSave:
    'Bewahre den Link sicher auf: Er stellt einen Browser wieder her, der seine Daten verloren hat. Gib ihn niemandem. Er öffnet alle deine Kanäle, auch die privaten.',
  pairQuestion: 'Dieses Gerät koppeln?',
  pairWarning:
    'Fahre nur fort, wenn dieser Link von deinem eigenen Gerät stammt. Wer den Link erstellt hat, sieht die Kanäle, denen du hier beitrittst, und kann die privaten lesen.',
  pairChoose: 'Auch diese privaten Kanäle mit deinen anderen Geräten teilen:',
  pair: 'Koppeln',
  pairingRemembers: 'Nur ein Gerät, das sich dich merkt, kann gekoppelt werden.',
  pairingOmits: 'Dieses Gerät merkt sich diese Kanäle nicht und teilt sie deshalb nicht: {0}',
  alreadyPaired: 'Dieses Gerät ist schon gekoppelt.',
  pairOtherName:
    'Dieser Link gehört zu einer anderen Person als die Einladung auf diesem Gerät. Es wurde nichts geändert.',
  pairingDisabled:
    'Der Server erlaubt deinem Schlüssel nicht, Geräte zu koppeln. Bitte den Betreiber, private-channels einzustellen.',
  pairingNotStored:
    'Dieser Browser kann keine Daten speichern und deshalb keine Kanäle mit deinen anderen Geräten teilen.',
  pairingFailed: 'Deine Geräte können ihre Kanäle gerade nicht teilen. {0}',
  snapshotIgnored:
    'Eine Aktualisierung für deine Geräte war beschädigt oder kam von Fremden. Die Seite hat sie ignoriert.',
  leavesEverywhere: 'Du verlässt diesen Kanal auf allen deinen gekoppelten Geräten.',
  keyReplaced: 'Dein Schlüssel wurde ersetzt.',
  lostPairing: 'Wenn du ein gekoppeltes Gerät verloren hast, entkopple es.',
  lostPrivate:
    'Ein verlorenes Gerät hat weiterhin die Geheimnisse deiner privaten Kanäle. Ersetze diese Kanäle deshalb durch neue.',
  lostKey:
    'Das Entkoppeln widerruft keinen Schlüssel. Wenn ein verlorenes Gerät deinen aktuellen Schlüssel hat, bitte zuerst den Betreiber des Servers, ihn zu ersetzen.',
  unpair: 'Entkoppeln',
  unpairOthers: 'Andere Geräte entkoppeln',
  unpairOthersWarning:
    'Deine anderen Geräte erhalten keine Änderungen mehr, und du bekommst einen neuen Link. Sie behalten die Kanäle und Geheimnisse, die sie haben.',
  unpairThis: 'Dieses Gerät entkoppeln',
  unpairThisWarning:
    'Dieses Gerät behält seine Kanäle, teilt sie aber nicht mehr. Um es wieder zu koppeln, brauchst du den Link.',
  pairReplaces:
    'Dieses Gerät ist schon gekoppelt. Es teilt dann nichts mehr mit seinen bisherigen Geräten. Verwende nie einen Link aus der Zeit, bevor du ein Gerät entkoppelt hast.',
  pairingEmpty:
    'Der Server hat für diesen Link keine Kanäle. Öffne die Seite auf deinem anderen Gerät und prüfe, ob der Link unverändert ist.',
  leftElsewhere:
    'Du hast {0} auf einem anderen Gerät verlassen. Der Kanal bleibt hier, weil er ungesendete Nachrichten hat.',
  unpairFreeNames:
    'Wenn der Betreiber deinen Namen nicht reserviert hat, behält ein Gerät, das online ist, diesen Namen. Du musst dann einen anderen wählen.',
};
