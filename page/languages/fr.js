// SPDX-License-Identifier: MPL-2.0
//
// French, machine-translated from en.js. A native speaker has not reviewed it.

export default {
  direction: 'ltr',

  // The form
  joinAny: 'Rejoindre un canal',
  joinNamed: 'Rejoindre {0}',
  leadAny: 'Discutez avec toutes les personnes qui rejoignent le même canal.',
  leadInvited: 'Vous avez une invitation. Choisissez un canal.',
  suggestions: 'Votre invitation comprend aussi :',
  moreChannels: 'Votre invitation comprend aussi {0}. Pour y accéder, choisissez « {1} ».',
  leadBound: 'Votre invitation est valable pour ce nom.',
  leadName: 'Choisissez le nom que les autres verront.',
  yourName: 'Votre nom',
  channel: 'Canal, ou lien vers un canal',
  keyOptional: 'Clé, si vous en avez une',
  keyOfServer: 'Clé de ce serveur',
  remember: 'Mémoriser mon nom et la clé sur cet appareil',
  storageAdvice:
    'Safari peut supprimer ces données après une semaine sans visite. Conservez votre lien, ou ajoutez cette page à l’écran d’accueil.',
  historyAdvice:
    'L’historique du navigateur conserve le lien que vous avez ouvert. Sur un ordinateur partagé, utilisez une fenêtre privée.',
  remembersOther: 'Ce navigateur se souvient d’une autre personne.',
  join: 'Rejoindre',
  joining: 'Connexion…',
  joinAs: 'Rejoindre en tant que {0}',
  joinOther: 'Rejoindre un autre canal',
  newPrivate: 'Nouveau canal privé',
  forget: 'Oublier cette invitation',
  misplacedSecret:
    'Ce texte contient le lien d’un canal privé\u00a0: collez uniquement le lien, dans le champ du canal.',
  secretAsChannel: 'Ceci ressemble au secret d’un canal privé\u00a0: collez le lien entier.',
  misplacedLink: 'Ceci est un lien. Collez-le dans le champ du canal.',
  otherServer: 'Ce lien concerne un autre serveur. Ouvrez-le dans le navigateur.',
  tooManyChannels: 'Vous avez {0} canaux. Quittez-en un d’abord.',

  // Refusals. In those with {0}, that is `invitation` or `key`.
  invitation: 'Cette invitation',
  key: 'Cette clé',
  askAgain: 'Demandez une nouvelle invitation à l’administrateur du serveur.',
  nameOwned: 'Ce nom appartient à quelqu’un d’autre. Choisissez un autre nom.',
  keyName: '{0} est destinée à un autre nom. Saisissez le nom pour lequel elle a été créée.',
  keyChannel:
    '{0} n’est pas valable pour ce canal. Vérifiez le nom du canal, ou demandez une invitation.',
  keyRenamed:
    'Cette clé correspond à un autre nom, qui est maintenant saisi. Rejoignez à nouveau pour l’utiliser.',
  channelRemoved:
    'Votre accès à ce canal a été retiré. Contactez l’administrateur du serveur si vous en avez encore besoin.',
  keyExpired: '{0} a expiré ou a été révoquée. {1}',
  keyWithdrawn: '{0} a été révoquée. {1}',
  keyUnknown: '{0} a été révoquée, ou son lien est incomplet. {1}',
  keyReads: '{0} ne vous permet plus d’écrire. Rejoignez le canal à nouveau pour continuer à lire.',
  keyWrites:
    '{0} ne vous permet plus de lire. Rejoignez le canal à nouveau pour continuer à écrire.',
  needsInvitation:
    'Ce canal nécessite une invitation ou une clé. Demandez-en une à l’administrateur du serveur.',
  needsKey:
    'Ce serveur demande une clé. Vous pouvez l’obtenir auprès de l’administrateur du serveur.',
  keyWrong: 'Cette clé est incorrecte. Demandez la bonne clé à l’administrateur du serveur.',
  nameRefused: 'Le serveur n’accepte pas ce nom ou ce canal. Corrigez-le et réessayez.',
  nameTaken:
    'Quelqu’un sur ce canal s’appelle déjà {0}. Choisissez un autre nom. Si c’est vous sur un autre appareil, associez les appareils ou fermez-y la page.',
  noWebSocket:
    'Le serveur n’accepte plus de connexions, ou un proxy ne transmet pas les WebSockets.',
  notMles:
    'La réponse ne vient pas du serveur. Rechargez la page\u00a0: vous devez peut-être vous identifier.',

  // The connection
  connecting: 'Connexion…',
  disconnected: 'Déconnecté',
  countdown: 'Déconnecté, nouvel essai dans {0} s.',
  elsewhere: 'Ouvert dans une autre fenêtre',
  useHere: 'Utiliser ici',
  closeCode: 'Code de fermeture {0}',
  joinAgain: 'Rejoindre à nouveau',
  tryAgain: 'Réessayer',
  tryNow: 'Essayer maintenant',
  bypass: 'Vérifier le certificat ou la connexion',
  change: 'Changer de nom ou de clé',
  onlyRead: 'Vous pouvez lire ici, mais pas écrire.',
  onlyWrite: 'Vous pouvez écrire ici, mais vous ne voyez pas les messages des autres.',
  newVersion: 'Une nouvelle version de cette page est disponible.',
  reload: 'Recharger',
  copyFailed:
    'Cet appareil ne peut pas enregistrer les messages. Ils ne seront pas disponibles hors ligne.',

  // The list and the header
  channels: 'Canaux',
  channelsWithNews: 'Canaux, avec de nouveaux messages',
  you: 'Vous',
  nameAndYou: '{0} (vous)',
  activeLately: 'Actifs récemment : {0}',
  draft: 'Brouillon',
  people: 'Vus récemment',
  peopleLead: 'Les personnes qui ont rejoint le canal ou écrit. Mles n’indique pas qui est parti.',
  wrote: 'a écrit\u00a0: {0}',
  joined: 'a rejoint\u00a0: {0}',
  earlier: 'plus tôt',
  andMore: 'et {0} de plus',
  leave: 'Quitter ce canal',
  signOut: 'Se déconnecter',
  close: 'Fermer',
  isPrivate: 'Privé',
  copyLink: 'Copier le lien',
  linkOpen: 'Lien copié. Toute personne qui l’ouvre peut rejoindre le canal.',
  linkClosed:
    'Lien copié, sans votre clé. Les autres doivent demander leur propre invitation à l’administrateur du serveur.',
  inviteCommand:
    'Chaque personne a besoin de son propre lien. Cette commande en affiche un sur le serveur :',
  inviteAdvice:
    'Remplacez « friend » par le nom de la personne, en un seul mot. Si le serveur est un service, commencez par sudo.',
  copyCommand: 'Copier la commande',
  copyRefused: 'Le navigateur n’autorise pas cette page à copier.',

  // Questions before a step that cannot be undone
  leaveQuestion: 'Quitter {0}\u00a0?',
  signOutQuestion: 'Se déconnecter sur cet appareil ?',
  visitorQuestion: 'Continuer sous une autre identité ?',
  forgetQuestion: 'Oublier cette invitation\u00a0?',
  deleteQuestion: 'Supprimer ce message\u00a0?',
  secretQuestion: 'Envoyer ce lien secret ici ?',
  cannotBeUndone: 'Cette action est irréversible.',
  secretWarning:
    'Le lien contient une clé ou un secret. Toutes les personnes qui peuvent lire ce canal pourraient l’utiliser.',
  signOutWarning:
    'Cet appareil oubliera tous vos canaux et toutes vos clés. Vos autres appareils gardent les leurs. Fermez aussi vos autres onglets.',
  losesSecret:
    'Cet appareil supprimera le secret du canal privé. Sans le lien, vous ne pourrez plus lire ses messages. Enregistrez d’abord le lien.',
  losesInvitation:
    'Cet appareil supprimera votre invitation. Pour revenir, vous aurez besoin du lien d’invitation.',
  losesPairing:
    'Cet appareil supprimera l’association et sa clé. Pour l’associer à nouveau, il vous faut le lien.',
  losesUnsent: 'Les textes et fichiers que vous n’avez pas envoyés seront supprimés.',
  losesCopy:
    'Cet appareil supprimera sa copie des messages. Le serveur ne les a peut-être plus tous.',
  leavesChannels: 'Vous quitterez aussi les canaux qui utilisent cette invitation ({0}).',

  // Notifications
  notifyMe: 'Me prévenir',
  notifications: 'Notifications',
  bellAll: 'Tous les messages',
  bellMentions: 'Mentions et messages urgents',
  bellNone: 'Désactivées',
  installAdvice:
    'Installez cette page depuis le menu du navigateur. Sinon, il peut désactiver ses notifications si vous l’ouvrez rarement.',
  quietChannel: 'Canal discret',
  quietLead:
    'Seuls les mentions et les messages urgents comptent comme non lus et font remonter le canal. Les notifications ne changent pas.',
  bellOpen: 'Vous recevrez des notifications tant que cette page est ouverte.',
  bellClosed: 'Vous recevrez des notifications, même si cette page est fermée.',
  bellAsBefore:
    'Votre réglage précédent s’applique jusqu’à ce que cette page ait joint le serveur.',
  bellLost: 'Le serveur ne peut plus notifier cet appareil.',
  pushExpiring: 'Tout est calme depuis longtemps. Les notifications restent activées.',
  pushEnded: 'Les notifications sont arrêtées. Ouvrez cette page pour les réactiver.',
  bellInstall:
    'Pour recevoir des notifications, touchez Partager, puis Sur l’écran d’accueil. Ouvrez Mles depuis cet écran, et collez votre lien.',
  offer: 'Recevoir une notification quand quelqu’un répond\u00a0?',
  notNow: 'Pas maintenant',
  aMessage: 'Nouveau message',
  aDeletion: 'Message supprimé',
  bellNever: 'Vous ne recevrez pas de notifications de ce canal.',
  bellNoAccess: 'Votre clé ne permet pas de le lire.',
  pushUntrusted:
    'Pour aller plus loin, le serveur a besoin d’un certificat reconnu par ce navigateur.',
  pushUnsupported: 'Ce navigateur ou cette fenêtre ne peut pas recevoir de messages push.',
  pushNotOffered: 'Le serveur n’envoie pas de messages push.',
  pushRefused: 'Le navigateur n’a pas pu s’inscrire auprès de son service push.',
  pushUnlisted: 'Le serveur n’utilise pas le service push de ce navigateur.',
  pushRejected: 'Le service push du navigateur a refusé la dernière notification.',
  pushNotRemembered: 'Cet appareil ne mémorise pas le canal.',
  pushTooLong: 'Pour aller plus loin, le nom ou le canal est trop long.',
  pushUnreachable: 'Le serveur n’a pas encore répondu.',
  offerUsual: 'Recevoir des notifications ici, comme dans vos autres canaux ?',
  bellBlocked:
    'Le navigateur bloque les notifications de cette page. Vous pouvez les autoriser dans ses paramètres pour ce site.',
  bellImpossible: 'Ce navigateur ne peut pas vous prévenir des messages ici.',

  // Charts
  chart: 'Graphique',
  chartHour: 'Heure',
  chartDay: 'Jour',
  chartWeek: 'Semaine',
  messages: 'Messages',
  chartValue: 'Mesure',
  chartEmpty: 'Aucune mesure sur cette période',
  chartNoValue: 'Aucune valeur',
  chartFailing: 'Aucune nouvelle valeur. Dernière valeur : {0}',
  chartLeftOut: 'Les messages qui ne sont pas des mesures claires sont omis : {0}.',
  chartCut: 'Un graphique montre au plus {0} messages, donc celui-ci commence le {1}.',
  chartLimits:
    'Les valeurs au-delà de {0} champs, dans des listes de plus de {1} ou sous {2} niveaux sont omises.',
  chartFailed: 'Les mesures plus anciennes n’ont pas pu être chargées.',

  // The conversation
  conversation: 'Conversation',
  loading: 'Chargement des messages précédents…',
  empty: 'Il n’y a aucun message ici.',
  emptyLead: 'Écrivez-en un, ou invitez d’autres personnes.',
  today: 'Aujourd’hui',
  yesterday: 'Hier',
  new: 'Nouveau',
  latest: 'Plus récents',
  oneNew: '1 nouveau message',
  manyNew: '{0} nouveaux messages',
  atLeastNew: '{0}+ nouveaux messages',
  haveJoined: 'Arrivée de {0}',
  gap: 'Il manque peut-être des messages ici.',
  gapOrDeleted: 'Des messages manquent ici, ou ont été supprimés.',
  historyFull: 'Les messages plus anciens ne sont pas conservés.',
  historyHeavy: 'Il manque peut-être des photos plus anciennes\u00a0: ce canal est presque plein.',
  keptFor: 'Le serveur conserve les messages pendant {0}.',
  keptForever: 'Il n’y a pas de messages plus anciens à afficher.',
  keptLatest: 'Le serveur ne conserve que le dernier message.',
  loadingNewer: 'Chargement des messages suivants…',
  loadFailed: 'Impossible de charger d’autres messages.',
  messageUnavailable: 'Ce message n’est pas disponible.',
  notLoaded: 'Photo ou fichier',
  longText: 'Message long',
  payloadLoading: 'Chargement…',
  payloadLoad: 'Charger ({0})',
  payloadFailed: 'Le chargement a échoué.',
  payloadGone: 'N’est plus disponible sur le serveur',
  voiceMessage: 'Message vocal',
  cannotPlay: 'Ce navigateur ne peut pas lire le fichier. Vous pouvez le télécharger.',
  unknownSender: 'Expéditeur inconnu',
  via: ' via {0}',
  cut: '… ({0} caractères de plus)',
  emptyMessage: 'Message vide',
  binary: 'Message binaire',
  original: 'Message d’origine',
  image: 'Image',
  imageFrom: 'Image de {0}',
  imageUnreadable: 'Une image que ce navigateur ne peut pas afficher',
  imageHuge: 'Image de {0} × {1} pixels\u00a0: trop grande pour être affichée',
  download: 'Télécharger',
  arrived: 'Reçu par le serveur',
  waits: 'Pas encore confirmé',
  pending: 'En attente d’envoi',
  cancelling: 'Annulation…',
  cancelTooLate: 'Le fichier était déjà arrivé. Son menu permet de le supprimer.',
  checking: 'Vérification de la réception',
  unstored: 'Distribué, mais le serveur ne l’a peut-être pas enregistré',
  changeUnstored:
    'Votre modification a été distribuée, mais le serveur ne l’a peut-être pas enregistrée',
  doubt: 'N’est peut-être pas arrivé',
  messageRefused: 'Refusé par le serveur',
  large: 'Trop volumineux pour ce serveur ({0})',
  sendAgain: 'Renvoyer',
  discard: 'Abandonner',
  notStored: 'En attente d’envoi. Gardez cette page ouverte.',

  // Search, and the menu of a message
  search: 'Rechercher',
  found: 'Résultats\u00a0: {0}',
  foundMany: 'Résultats jusqu’ici\u00a0: {0}',
  searching: 'Recherche…',
  searchOlder: 'Rechercher dans les messages plus anciens',
  searchFailed: 'La recherche sur le serveur a échoué. Ces résultats viennent de cet appareil.',
  searchPrivate: 'Les anciens messages des canaux privés ne sont pas encore sur cet appareil.',
  searchLoad: 'Charger leurs textes et chercher',
  searchLoading: 'Chargement des messages ({0})',
  actions: 'Répondre, et plus',
  react: 'Réagir',
  reactions: 'Réactions',
  reactionRemoved: 'Réaction retirée',
  mentionsYou: 'Vous mentionne',
  priorityUrgent: 'Urgent',
  priorityHigh: 'Priorité haute',
  tags: 'Étiquettes',
  reply: 'Répondre',
  copy: 'Copier le texte',
  copied: 'Copié.',
  correct: 'Modifier',
  cleared: 'acquitté',
  resolved: 'résolue',
  updated: 'mise à jour',
  caption: 'Légende (facultative)',
  corrected: 'modifié',
  delete: 'Supprimer',
  deleted: 'Supprimé',
  takenBack: 'Retiré',
  cancel: 'Annuler',

  // Deleting
  takeBackLimit:
    'Ce serveur ne peut pas supprimer de messages. La page va seulement retirer le message\u00a0: le serveur et d’autres programmes l’auront toujours.',
  deleteLimit:
    'Des copies peuvent subsister dans d’autres programmes, dans des sauvegardes et dans les réponses qui citent le message.',
  deletedAll: 'Le message a été supprimé du serveur.',
  deletedEdits:
    'Le texte modifié a été supprimé. Le serveur a peut-être encore le message d’origine.',
  deletedPartly: 'Seules certaines versions du message modifié ont été supprimées.',
  deletedUnstored:
    'Le serveur n’a pas pu enregistrer la suppression\u00a0: le message peut réapparaître après un redémarrage.',
  onlyRetracted: 'Le message a seulement été retiré.',
  willDelete:
    'Le message n’est pas encore supprimé. Cette page le supprimera dès qu’elle joindra le serveur.',
  deleteForbidden:
    'Le serveur ne vous autorise pas à le supprimer. Adressez-vous à un modérateur ou à l’administrateur.',
  deleteLimited: 'Vous avez supprimé trop de messages. Cette page continuera dans une minute.',
  deleteUnknown: 'Le serveur n’a pas trouvé le message à supprimer.',
  deleteUnsupported: 'Le serveur ne peut pas supprimer de messages dans ce canal.',

  // Writing
  message: 'Message',
  send: 'Envoyer',
  attach: 'Ajouter des photos ou des fichiers',
  record: 'Enregistrer un message vocal',
  recording: 'Enregistrement',
  recordingEnded: 'Enregistrement arrêté',
  recordSend: 'Envoyer le message vocal',
  recordDiscard: 'Abandonner le message vocal',
  recordUnsupported: 'Ce navigateur ne peut pas enregistrer de son ici.',
  recordPermission:
    'Le navigateur bloque le microphone. Vous pouvez l’autoriser dans les paramètres de ce site.',
  recordNoMicrophone: 'Aucun microphone n’a été trouvé.',
  recordMicrophoneBusy: 'Un autre programme utilise le microphone.',
  recordEmpty: 'L’enregistrement est vide.',
  recordFailed: 'L’enregistrement a échoué.',
  remove: 'Retirer',
  preparing: 'Préparation…',
  preparingMany: 'Préparation de {0} sur {1}…',
  textTooLong: 'Ce texte est trop long\u00a0: le maximum est de {0}.',
  tooManyFiles: 'Vous pouvez envoyer {0} fichiers à la fois. Envoyez d’abord ceux-ci.',
  fileLimit:
    'Envoyez un fichier plus petit, ou demandez à l’administrateur du serveur d’augmenter max-message.',
  fileTooLarge: 'Ce fichier est trop volumineux\u00a0: le maximum est de {0}.',
  imageDamaged: 'Cette image est endommagée\u00a0: le navigateur ne peut pas la lire.',
  fileUnreadable:
    'Le navigateur ne peut pas lire ce fichier. Pour un dossier, créez d’abord un fichier ZIP.',
  fileNotKept:
    'Trop volumineux pour l’historique\u00a0: seules les personnes en ligne le recevront',
  progress: '{0} sur {1}',
  imageUnknown:
    'Ce navigateur ne peut pas retirer les données de localisation de cette photo. Enregistrez-la d’abord en JPEG, ou placez-la dans un fichier ZIP pour l’envoyer telle quelle.',
  canvasBlocked:
    'Ce navigateur bloque le canevas dont la page a besoin pour préparer les photos. Autorisez l’accès au canevas avec l’icône de la barre d’adresse, puis ajoutez à nouveau la photo.',
  imageReduced: 'Réduite à {0} × {1} pixels',
  imageCompressed: 'Compressée, sans métadonnées',
  animationLost: 'Seule la première image de l’animation est envoyée',
  metadataRemoved: 'Métadonnées retirées, comme le lieu et le titre',
  mayKeepLocation: 'Peut contenir des données de localisation que cette page ne peut pas retirer',
  imageTooWide:
    'Cette image a {0} millions de pixels, trop pour ce navigateur. Réduisez-la d’abord.',

  // Invalid names, and why a connection has ended
  noName: 'Le nom est manquant.',
  longName: 'Le nom ou le canal est trop long.',
  colon: 'Un nom ne peut pas contenir de deux-points suivi d’une espace.',
  character: 'Un caractère ne peut pas être envoyé.',
  unreachable: 'Le serveur est injoignable.',
  ended: 'Le serveur a fermé la connexion.',
  away: 'Le serveur n’est plus disponible.',
  lost: 'La connexion a été perdue.',
  oversized: 'Un message était trop volumineux pour ce serveur.',
  restarting: 'Le serveur redémarre.',
  full: 'Le serveur est plein pour le moment.',
  stale: 'Le serveur a encore la connexion qui a été perdue.',
  silent: 'Le serveur n’a rien reçu de cette page pendant trop longtemps.',
  tooSlow: 'Cette page n’a pas pu suivre le rythme du canal.',
  timedOut: 'Le serveur a attendu cette page trop longtemps.',
  protocolError: 'Le serveur et cette page ne se sont pas compris.',
  allDevicesInUse:
    'Cette invitation est utilisée sur trop d’appareils. Fermez la page sur l’un d’eux.',

  // Private channels
  untitled: 'Canal privé',
  about: 'Quel est le sujet\u00a0?',
  create: 'Créer le canal',
  openInstead: 'Rejoindre plutôt un canal ouvert',
  rememberMe: 'Se souvenir de moi sur cet appareil',
  onlyLink:
    'Seules les personnes qui ont le lien peuvent le lire. Elles peuvent tout lire, même des années plus tard, et écrire sous n’importe quel nom.',
  owner:
    'L’administrateur de ce serveur voit toujours qui se connecte, quand, et combien chacun écrit, et il peut retenir des messages. Il pourrait aussi modifier cette page, et ainsi connaître le lien.',
  damagedLink: 'Ce lien est incomplet ou endommagé. Demandez le lien complet à un membre du canal.',
  exposedLink:
    'Ce lien contient ?secret=, le serveur a donc peut-être vu son secret. Le bon lien contient #secret=. Demandez un nouveau canal privé.',
  noCrypto:
    'Le navigateur ne peut pas chiffrer ici. Un canal privé nécessite une adresse en https.',
  boundKey:
    'Cette clé est réservée à un nom. Dans un canal privé, elle ne fonctionne que dans un lien qui contient ce nom.',
  wireName: 'Le serveur connaît ce canal sous le nom {0}.',
  invitationFirst: 'Ouvrez d’abord votre invitation, puis de nouveau ce lien.',
  invite: 'Inviter',
  inviteTo: 'Inviter dans {0}',
  qrCode: 'Code QR du lien',
  inviteLead:
    'Scannez-le avec un téléphone, ou envoyez le lien. Toute personne qui a le lien peut aussi lire les messages précédents. Le lien est le seul accès, et personne ne peut le récupérer.',
  inviteClosed: 'Votre clé n’est pas dans le lien\u00a0: les autres ont besoin de leur propre clé.',
  theLink: 'Lien',
  share: 'Partager le lien',
  oneUnreadable: '1 message n’a pas pu être lu.',
  manyUnreadable: '{0} messages n’ont pas pu être lus.',

  // Several devices
  blocked: 'L’opérateur a bloqué cet appareil pour un moment.',
  reservedName: 'Nom réservé par l’opérateur',
  lacksSecret:
    'Ce canal est privé. Pour y lire et y écrire, ouvrez le lien qui contient son secret.',
  tooManyPrivate:
    'Vous avez créé autant de canaux privés que le serveur le permet. Demandez à l’opérateur d’augmenter la limite.',
  addDevice: 'Ajouter un appareil',
  pairingLead:
    'Scannez ce code avec votre autre appareil, ou ouvrez-y le lien. Vos appareils partageront alors leurs canaux et ce que vous avez lu.',
  pairingSave:
    'Conservez le lien en lieu sûr\u00a0: il restaure un navigateur qui a perdu ses données. Ne le donnez à personne. Il ouvre tous vos canaux, y compris les canaux privés.',
  pairQuestion: 'Associer cet appareil\u00a0?',
  pairWarning:
    'Continuez seulement si ce lien vient de votre propre appareil. La personne qui a créé le lien voit les canaux que vous rejoignez ici et peut lire les canaux privés.',
  pairChoose: 'Partager aussi ces canaux privés avec vos autres appareils\u00a0:',
  pair: 'Associer',
  pairingRemembers: 'Seul un appareil qui se souvient de vous peut être associé.',
  pairingOmits: 'Cet appareil ne se souvient pas de ces canaux et ne les partage donc pas : {0}',
  alreadyPaired: 'Cet appareil est déjà associé.',
  pairOtherName:
    'Ce lien appartient à une autre personne que l’invitation de cet appareil. Rien n’a été modifié.',
  pairingDisabled:
    'Le serveur ne permet pas à votre clé d’associer des appareils. Demandez à l’opérateur de régler private-channels.',
  pairingNotStored:
    'Ce navigateur ne peut pas enregistrer de données et ne peut donc pas partager de canaux avec vos autres appareils.',
  pairingFailed: 'Vos appareils ne peuvent pas partager leurs canaux pour le moment. {0}',
  snapshotIgnored:
    'Une mise à jour pour vos appareils était endommagée ou venait d’un inconnu. La page l’a ignorée.',
  leavesEverywhere: 'Vous quitterez ce canal sur tous vos appareils associés.',
  keyReplaced: 'Votre clé a été remplacée.',
  lostPairing: 'Si vous avez perdu un appareil associé, dissociez-le.',
  lostPrivate:
    'Un appareil perdu conserve les secrets de vos canaux privés. Remplacez donc ces canaux par de nouveaux.',
  lostKey:
    'Dissocier ne révoque pas une clé. Si un appareil perdu possède votre clé actuelle, demandez d’abord à l’administrateur du serveur de la remplacer.',
  unpair: 'Dissocier',
  unpairOthers: 'Dissocier les autres appareils',
  unpairOthersWarning:
    'Vos autres appareils ne recevront plus de modifications, et vous aurez un nouveau lien. Ils conservent les canaux et les secrets qu’ils ont.',
  unpairThis: 'Dissocier cet appareil',
  unpairThisWarning:
    'Cet appareil conservera ses canaux, mais ne les partagera plus. Pour l’associer de nouveau, il vous faut le lien.',
  pairReplaces:
    'Cet appareil est déjà associé. Il ne partagera plus rien avec ses appareils actuels. N’utilisez jamais un lien antérieur à la dissociation d’un appareil.',
  pairingEmpty:
    'Le serveur n’a aucun canal pour ce lien. Ouvrez la page sur votre autre appareil, et vérifiez que le lien est inchangé.',
  leftElsewhere:
    'Vous avez quitté {0} sur un autre appareil. Le canal reste ici, car il contient des messages non envoyés.',
  unpairFreeNames:
    'Si l’opérateur n’a pas réservé votre nom, un appareil en ligne conserve ce nom. Vous devez alors en choisir un autre.',
};
