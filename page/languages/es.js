// SPDX-License-Identifier: MPL-2.0
//
// Spanish, machine-translated from en.js. A native speaker has not reviewed it.

export default {
  direction: 'ltr',

  // The form
  joinAny: 'Unirse a un canal',
  joinNamed: 'Unirse a {0}',
  leadAny: 'Chatea con todas las personas que se unan al mismo canal.',
  leadInvited: 'Tienes una invitación. Elige un canal.',
  suggestions: 'Tu invitación también incluye:',
  moreChannels: 'Tu invitación también incluye {0}. Para entrar, elige «{1}».',
  leadBound: 'Tu invitación es para este nombre.',
  leadName: 'Elige el nombre que verán los demás.',
  yourName: 'Tu nombre',
  channel: 'Canal, o enlace a un canal',
  keyOptional: 'Clave, si tienes una',
  keyOfServer: 'Clave de este servidor',
  remember: 'Recordar mi nombre y la clave en este dispositivo',
  storageAdvice:
    'Safari puede borrar estos datos tras una semana sin visitas. Guarda tu enlace o añade esta página a la pantalla de inicio.',
  historyAdvice:
    'El historial del navegador conserva el enlace que has abierto. En un ordenador compartido, usa una ventana privada.',
  remembersOther: 'Este navegador recuerda a otra persona.',
  join: 'Unirse',
  joining: 'Uniéndose…',
  joinAs: 'Unirse como {0}',
  joinOther: 'Unirse a otro canal',
  newPrivate: 'Nuevo canal privado',
  forget: 'Olvidar esta invitación',
  misplacedSecret:
    'Este texto contiene el enlace de un canal privado: pega solo el enlace, en el campo del canal.',
  secretAsChannel: 'Esto parece el secreto de un canal privado: pega el enlace completo.',
  misplacedLink: 'Esto es un enlace. Pégalo en el campo del canal.',
  otherServer: 'Este enlace es de otro servidor. Ábrelo en el navegador.',
  tooManyChannels: 'Tienes {0} canales. Sal primero de uno.',

  // Refusals. In those with {0}, that is `invitation` or `key`.
  invitation: 'Esta invitación',
  key: 'Esta clave',
  askAgain: 'Pide una nueva invitación al administrador del servidor.',
  nameOwned: 'Este nombre pertenece a otra persona. Elige otro nombre.',
  keyName: '{0} es para otro nombre. Escribe el nombre para el que se creó.',
  keyChannel: '{0} no es para este canal. Comprueba el nombre del canal o pide una invitación.',
  keyRenamed:
    'Esta clave es para otro nombre, que ya aparece en el campo. Vuelve a unirte para usarlo.',
  channelRemoved:
    'Se ha retirado tu acceso a este canal. Habla con el administrador del servidor si aún lo necesitas.',
  keyExpired: '{0} ha caducado o se ha revocado. {1}',
  keyWithdrawn: '{0} ha sido revocada. {1}',
  keyUnknown: '{0} ha sido revocada, o su enlace está incompleto. {1}',
  keyReads: '{0} ya no te permite escribir. Vuelve a unirte para seguir leyendo.',
  keyWrites: '{0} ya no te permite leer. Vuelve a unirte para seguir escribiendo.',
  needsInvitation:
    'Este canal requiere una invitación o una clave. Pídela al administrador del servidor.',
  needsKey: 'Este servidor requiere una clave. Puedes pedirla al administrador del servidor.',
  keyWrong: 'Esta clave es incorrecta. Pide la clave correcta al administrador del servidor.',
  nameRefused: 'El servidor no acepta este nombre o este canal. Corrígelo y vuelve a unirte.',
  nameTaken:
    'Alguien en este canal ya se llama {0}. Elige otro nombre. Si eres tú en otro dispositivo, vincula los dispositivos o cierra allí la página.',
  noWebSocket: 'El servidor no acepta más conexiones, o un proxy no reenvía los WebSockets.',
  notMles:
    'La respuesta no procede del servidor. Recarga la página: puede que tengas que iniciar sesión.',

  // The connection
  connecting: 'Conectando…',
  disconnected: 'Sin conexión',
  countdown: 'Sin conexión, nuevo intento en {0} s.',
  elsewhere: 'Abierto en otra ventana',
  useHere: 'Usar aquí',
  closeCode: 'Código de cierre {0}',
  joinAgain: 'Volver a unirse',
  tryAgain: 'Reintentar',
  tryNow: 'Intentar ahora',
  bypass: 'Comprobar el certificado o el acceso',
  change: 'Cambiar el nombre o la clave',
  onlyRead: 'Aquí puedes leer, pero no escribir.',
  onlyWrite: 'Aquí puedes escribir, pero no ves los mensajes de los demás.',
  newVersion: 'Hay una nueva versión de esta página.',
  reload: 'Recargar',
  copyFailed:
    'Este dispositivo no puede guardar los mensajes. No estarán disponibles sin conexión.',

  // The list and the header
  channels: 'Canales',
  channelsWithNews: 'Canales, con mensajes nuevos',
  you: 'Tú',
  nameAndYou: '{0} (tú)',
  activeLately: 'Actividad reciente: {0}',
  draft: 'Borrador',
  people: 'Vistos recientemente',
  peopleLead: 'Personas que se han unido o han escrito. Mles no muestra quién se ha ido.',
  wrote: 'escribió: {0}',
  joined: 'se unió: {0}',
  earlier: 'antes',
  andMore: 'y {0} más',
  leave: 'Salir de este canal',
  signOut: 'Cerrar sesión',
  close: 'Cerrar',
  isPrivate: 'Privado',
  copyLink: 'Copiar enlace',
  linkOpen: 'Enlace copiado. Cualquiera que lo abra puede unirse.',
  linkClosed:
    'Enlace copiado, sin tu clave. Los demás necesitan su propia invitación del administrador del servidor.',
  inviteCommand: 'Cada persona necesita su propio enlace. Este comando muestra uno en el servidor:',
  inviteAdvice:
    'Sustituye «friend» por el nombre de la persona, en una sola palabra. Si el servidor es un servicio, empieza con sudo.',
  copyCommand: 'Copiar comando',
  copyRefused: 'El navegador no permite que esta página copie.',

  // Questions before a step that cannot be undone
  leaveQuestion: '¿Salir de {0}?',
  signOutQuestion: '¿Cerrar sesión en este dispositivo?',
  visitorQuestion: '¿Continuar como otra persona?',
  forgetQuestion: '¿Olvidar esta invitación?',
  deleteQuestion: '¿Eliminar este mensaje?',
  secretQuestion: '¿Enviar aquí este enlace secreto?',
  cannotBeUndone: 'Esta acción no se puede deshacer.',
  secretWarning:
    'El enlace contiene una clave o un secreto. Todos los que pueden leer este canal podrían usarlo.',
  signOutWarning:
    'Este dispositivo olvidará todos tus canales y claves. Tus otros dispositivos conservan los suyos. Cierra también tus otras pestañas.',
  losesSecret:
    'Este dispositivo eliminará el secreto del canal privado. Sin el enlace no podrás volver a leer sus mensajes. Guarda primero el enlace.',
  losesInvitation:
    'Este dispositivo eliminará tu invitación. Para volver a unirte necesitarás el enlace de invitación.',
  losesPairing:
    'Este dispositivo eliminará la vinculación y su clave. Para vincularlo de nuevo, necesitas el enlace.',
  losesUnsent: 'Se eliminarán los textos y archivos que no hayas enviado.',
  losesCopy:
    'Este dispositivo eliminará su copia de los mensajes. Puede que el servidor ya no los tenga todos.',
  leavesChannels: 'También saldrás de los canales que usan esta invitación ({0}).',

  // Notifications
  notifyMe: 'Avisarme',
  notifications: 'Notificaciones',
  bellAll: 'Todos los mensajes',
  bellMentions: 'Menciones y mensajes urgentes',
  bellNone: 'Desactivadas',
  installAdvice:
    'Instala esta página desde el menú del navegador. Si no, el navegador puede desactivar sus notificaciones si la abres poco.',
  quietChannel: 'Canal discreto',
  quietLead:
    'Solo las menciones y los mensajes urgentes cuentan como no leídos y suben el canal en la lista. Las notificaciones no cambian.',
  bellOpen: 'Recibirás notificaciones mientras esta página esté abierta.',
  bellClosed: 'Recibirás notificaciones, aunque esta página esté cerrada.',
  bellAsBefore: 'Tu ajuste anterior sigue vigente hasta que esta página llegue al servidor.',
  bellLost: 'El servidor ya no puede notificar a este dispositivo.',
  pushExpiring: 'Hace tiempo que no hay novedades. Las notificaciones siguen activadas.',
  pushEnded: 'Las notificaciones se han detenido. Abre esta página para volver a activarlas.',
  bellInstall:
    'Para recibir notificaciones, toca Compartir y luego Añadir a pantalla de inicio. Abre Mles desde allí y pega tu enlace.',
  offer: '¿Recibir una notificación cuando alguien responda?',
  notNow: 'Ahora no',
  aMessage: 'Mensaje nuevo',
  aDeletion: 'Mensaje eliminado',
  bellNever: 'No recibirás notificaciones de este canal.',
  bellNoAccess: 'Tu clave no te permite leerlo.',
  pushUntrusted: 'Para más, el servidor necesita un certificado en el que confíe este navegador.',
  pushUnsupported: 'Este navegador o esta ventana no puede recibir mensajes push.',
  pushNotOffered: 'El servidor no envía mensajes push.',
  pushRefused: 'El navegador no ha podido registrarse en su servicio push.',
  pushUnlisted: 'El servidor no usa el servicio push de este navegador.',
  pushRejected: 'El servicio push del navegador ha rechazado la última notificación.',
  pushNotRemembered: 'Este dispositivo no recuerda el canal.',
  pushTooLong: 'Para más, el nombre o el canal es demasiado largo.',
  pushUnreachable: 'El servidor aún no ha respondido.',
  offerUsual: '¿Recibir notificaciones aquí, como en tus otros canales?',
  bellBlocked:
    'El navegador bloquea las notificaciones de esta página. Puedes permitirlas en sus ajustes para este sitio.',
  bellImpossible: 'Este navegador no puede avisarte de los mensajes aquí.',

  // Charts
  chart: 'Gráfica',
  chartHour: 'Hora',
  chartDay: 'Día',
  chartWeek: 'Semana',
  messages: 'Mensajes',
  chartValue: 'Lectura',
  chartEmpty: 'No hay lecturas en este periodo',
  chartNoValue: 'Sin valor',
  chartFailing: 'Sin valores nuevos. Último valor: {0}',
  chartLeftOut: 'Se omiten los mensajes que no son lecturas claras: {0}.',
  chartCut: 'Una gráfica muestra como máximo {0} mensajes, así que esta empieza el {1}.',
  chartLimits:
    'Se omiten los valores más allá de {0} campos, en listas de más de {1} o por debajo de {2} niveles.',
  chartFailed: 'No se han podido cargar las lecturas anteriores.',

  // The conversation
  conversation: 'Conversación',
  loading: 'Cargando mensajes anteriores…',
  empty: 'Aquí no hay mensajes.',
  emptyLead: 'Escribe uno o invita a otras personas.',
  today: 'Hoy',
  yesterday: 'Ayer',
  new: 'Nuevo',
  latest: 'Más recientes',
  oneNew: '1 mensaje nuevo',
  manyNew: '{0} mensajes nuevos',
  atLeastNew: '{0}+ mensajes nuevos',
  haveJoined: 'Llegada de {0}',
  gap: 'Puede que aquí falten mensajes.',
  gapOrDeleted: 'Aquí faltan mensajes, o se han eliminado.',
  historyFull: 'Los mensajes más antiguos no se conservan.',
  historyHeavy: 'Puede que falten fotos más antiguas: este canal está casi lleno.',
  keptFor: 'El servidor conserva los mensajes durante {0}.',
  keptForever: 'No hay mensajes anteriores que mostrar.',
  keptLatest: 'El servidor solo conserva el último mensaje.',
  loadingNewer: 'Cargando mensajes posteriores…',
  loadFailed: 'No se han podido cargar más mensajes.',
  messageUnavailable: 'Este mensaje no está disponible.',
  notLoaded: 'Foto o archivo',
  longText: 'Mensaje largo',
  payloadLoading: 'Cargando…',
  payloadLoad: 'Cargar ({0})',
  payloadFailed: 'No se ha podido cargar.',
  payloadGone: 'Ya no está disponible en el servidor',
  voiceMessage: 'Mensaje de voz',
  cannotPlay: 'Este navegador no puede reproducir el archivo. Puedes descargarlo.',
  unknownSender: 'Remitente desconocido',
  via: ' vía {0}',
  cut: '… ({0} caracteres más)',
  emptyMessage: 'Mensaje vacío',
  binary: 'Mensaje binario',
  original: 'Mensaje original',
  image: 'Imagen',
  imageFrom: 'Imagen de {0}',
  imageUnreadable: 'Una imagen que este navegador no puede mostrar',
  imageHuge: 'Imagen de {0} × {1} píxeles: demasiado grande para mostrarla',
  download: 'Descargar',
  arrived: 'Recibido por el servidor',
  waits: 'Aún sin confirmar',
  pending: 'Pendiente de envío',
  cancelling: 'Cancelando…',
  cancelTooLate: 'El archivo ya había llegado. Se puede eliminar desde su menú.',
  checking: 'Comprobando si ha llegado',
  unstored: 'Entregado, pero puede que el servidor no lo haya guardado',
  changeUnstored: 'Tu cambio se entregó, pero puede que el servidor no lo haya guardado',
  doubt: 'Puede que no haya llegado',
  messageRefused: 'Rechazado por el servidor',
  large: 'Demasiado grande para este servidor ({0})',
  sendAgain: 'Volver a enviar',
  discard: 'Descartar',
  notStored: 'Pendiente de envío. Mantén esta página abierta.',

  // Search, and the menu of a message
  search: 'Buscar',
  found: 'Resultados: {0}',
  foundMany: 'Resultados hasta ahora: {0}',
  searching: 'Buscando…',
  searchOlder: 'Buscar en mensajes más antiguos',
  searchFailed: 'No se ha podido buscar en el servidor. Estos resultados son de este dispositivo.',
  searchPrivate: 'Los mensajes antiguos de los canales privados aún no están en este dispositivo.',
  searchLoad: 'Cargar sus textos y buscar',
  searchLoading: 'Cargando mensajes: {0}',
  actions: 'Responder y más',
  react: 'Reaccionar',
  reactions: 'Reacciones',
  reactionRemoved: 'Reacción eliminada',
  mentionsYou: 'Te menciona',
  priorityUrgent: 'Urgente',
  priorityHigh: 'Prioridad alta',
  tags: 'Etiquetas',
  reply: 'Responder',
  copy: 'Copiar texto',
  copied: 'Copiado.',
  correct: 'Editar',
  cleared: 'descartado',
  resolved: 'resuelta',
  updated: 'actualizada',
  caption: 'Pie de foto (opcional)',
  corrected: 'editado',
  delete: 'Eliminar',
  deleted: 'Eliminado',
  takenBack: 'Retirado',
  cancel: 'Cancelar',

  // Deleting
  takeBackLimit:
    'Este servidor no puede eliminar mensajes. La página solo retirará el mensaje: el servidor y otros programas lo seguirán teniendo.',
  deleteLimit:
    'Pueden quedar copias en otros programas, en copias de seguridad y en las respuestas que citan el mensaje.',
  deletedAll: 'El mensaje se ha eliminado del servidor.',
  deletedEdits:
    'El texto editado se ha eliminado. Puede que el servidor aún tenga el mensaje original.',
  deletedPartly: 'Solo se han eliminado algunas versiones del mensaje editado.',
  deletedUnstored:
    'El servidor no ha podido guardar la eliminación, así que el mensaje puede reaparecer tras un reinicio.',
  onlyRetracted: 'El mensaje solo se ha retirado.',
  willDelete:
    'El mensaje aún no se ha eliminado. Esta página lo eliminará cuando llegue al servidor.',
  deleteForbidden:
    'El servidor no te permite eliminarlo. Pídeselo a un moderador o al administrador.',
  deleteLimited: 'Has eliminado demasiados mensajes. Esta página continuará en un minuto.',
  deleteUnknown: 'El servidor no ha encontrado el mensaje que quieres eliminar.',
  deleteUnsupported: 'El servidor no puede eliminar mensajes en este canal.',

  // Writing
  message: 'Mensaje',
  send: 'Enviar',
  attach: 'Añadir fotos o archivos',
  record: 'Grabar un mensaje de voz',
  recording: 'Grabando',
  recordingEnded: 'Grabación detenida',
  recordSend: 'Enviar el mensaje de voz',
  recordDiscard: 'Descartar el mensaje de voz',
  recordUnsupported: 'Este navegador no puede grabar audio aquí.',
  recordPermission:
    'El navegador bloquea el micrófono. Puedes permitirlo en los ajustes de este sitio.',
  recordNoMicrophone: 'No se ha encontrado ningún micrófono.',
  recordMicrophoneBusy: 'Otro programa está usando el micrófono.',
  recordEmpty: 'La grabación está vacía.',
  recordFailed: 'La grabación ha fallado.',
  remove: 'Quitar',
  preparing: 'Preparando…',
  preparingMany: 'Preparando {0} de {1}…',
  textTooLong: 'Este texto es demasiado largo: el máximo es {0}.',
  tooManyFiles: 'Puedes enviar {0} archivos a la vez. Envía primero estos.',
  fileLimit:
    'Envía un archivo más pequeño, o pide al administrador del servidor que aumente max-message.',
  fileTooLarge: 'Este archivo es demasiado grande: el máximo es {0}.',
  imageDamaged: 'Esta imagen está dañada: el navegador no puede leerla.',
  fileUnreadable:
    'El navegador no puede leer este archivo. Si es una carpeta, comprímela primero en un archivo ZIP.',
  fileNotKept: 'Demasiado grande para el historial: solo lo recibirán quienes estén en línea ahora',
  progress: '{0} de {1}',
  imageUnknown:
    'Este navegador no puede quitar los datos de ubicación de esta foto. Guárdala primero como JPEG, o comprímela en un archivo ZIP para enviarla sin cambios.',
  canvasBlocked:
    'Este navegador bloquea el lienzo (canvas) que la página necesita para preparar las fotos. Permite el acceso con el icono de la barra de direcciones y vuelve a añadir la foto.',
  imageReduced: 'Reducida a {0} × {1} píxeles',
  imageCompressed: 'Comprimida, sin metadatos',
  animationLost: 'Solo se envía el primer fotograma de la animación',
  metadataRemoved: 'Metadatos eliminados, como la ubicación y el título',
  mayKeepLocation: 'Puede contener datos de ubicación que esta página no puede quitar',
  imageTooWide:
    'Esta imagen tiene {0} millones de píxeles, demasiados para este navegador. Redúcela primero.',

  // Invalid names, and why a connection has ended
  noName: 'Falta el nombre.',
  longName: 'El nombre o el canal es demasiado largo.',
  colon: 'Un nombre no puede contener dos puntos seguidos de un espacio.',
  character: 'Hay un carácter que no se puede enviar.',
  unreachable: 'No se puede acceder al servidor.',
  ended: 'El servidor ha cerrado la conexión.',
  away: 'El servidor ya no está disponible.',
  lost: 'Se ha perdido la conexión.',
  oversized: 'Un mensaje era demasiado grande para este servidor.',
  restarting: 'El servidor se está reiniciando.',
  full: 'El servidor está lleno en este momento.',
  stale: 'El servidor aún mantiene la conexión que se perdió.',
  silent: 'El servidor no ha recibido nada de esta página durante demasiado tiempo.',
  tooSlow: 'Esta página no ha podido seguir el ritmo del canal.',
  timedOut: 'El servidor ha esperado demasiado a esta página.',
  protocolError: 'El servidor y esta página no se han entendido.',
  allDevicesInUse:
    'Esta invitación se está usando en demasiados dispositivos. Cierra la página en uno de ellos.',

  // Private channels
  untitled: 'Canal privado',
  about: '¿De qué trata?',
  create: 'Crear canal',
  openInstead: 'Unirse a un canal abierto',
  rememberMe: 'Recordarme en este dispositivo',
  onlyLink:
    'Solo pueden leerlo quienes tengan el enlace. Pueden leerlo todo, incluso años después, y escribir con cualquier nombre.',
  owner:
    'El administrador de este servidor sigue viendo quién se conecta, cuándo y cuánto escribe, y puede retener mensajes. También podría modificar esta página y así conocer el enlace.',
  damagedLink:
    'Este enlace está incompleto o dañado. Pide el enlace completo a un miembro del canal.',
  exposedLink:
    'Este enlace contiene ?secret=, así que el servidor puede haber visto su secreto. El enlace correcto contiene #secret=. Pide un nuevo canal privado.',
  noCrypto: 'El navegador no puede cifrar aquí. Un canal privado requiere una dirección con https.',
  boundKey:
    'Esta clave es para un solo nombre. En un canal privado solo funciona como parte de un enlace que contenga ese nombre.',
  wireName: 'El servidor conoce este canal como {0}.',
  invitationFirst: 'Abre primero tu invitación y después otra vez este enlace.',
  invite: 'Invitar',
  inviteTo: 'Invitar a {0}',
  qrCode: 'Código QR del enlace',
  inviteLead:
    'Escanéalo con un teléfono o envía el enlace. Cualquiera que tenga el enlace puede leer también los mensajes anteriores. El enlace es la única forma de entrar y nadie puede recuperarlo.',
  inviteClosed: 'Tu clave no está en el enlace: los demás necesitan la suya.',
  theLink: 'Enlace',
  share: 'Compartir enlace',
  oneUnreadable: 'No se ha podido leer 1 mensaje.',
  manyUnreadable: 'No se han podido leer {0} mensajes.',

  // Several devices
  blocked: 'El operador ha bloqueado este dispositivo durante un tiempo.',
  reservedName: 'Nombre reservado por el operador',
  lacksSecret:
    'Este canal es privado. Para leer y escribir aquí, abre el enlace que contiene su secreto.',
  tooManyPrivate:
    'Has creado tantos canales privados como permite el servidor. Pide al operador que aumente el límite.',
  addDevice: 'Añadir un dispositivo',
  pairingLead:
    'Escanea este código con tu otro dispositivo o abre allí el enlace. Tus dispositivos compartirán sus canales y lo que has leído.',
  pairingSave:
    'Guarda el enlace en un lugar seguro: restaura un navegador que ha perdido sus datos. No se lo des a nadie. Abre todos tus canales, incluidos los privados.',
  pairQuestion: '¿Vincular este dispositivo?',
  pairWarning:
    'Continúa solo si este enlace viene de tu propio dispositivo. Quien creó el enlace puede ver los canales a los que te unas aquí y leer los privados.',
  pairChoose: 'Compartir también estos canales privados con tus otros dispositivos:',
  pair: 'Vincular',
  pairingRemembers: 'Solo se puede vincular un dispositivo que te recuerde.',
  pairingOmits: 'Este dispositivo no recuerda estos canales, así que no los comparte: {0}',
  alreadyPaired: 'Este dispositivo ya está vinculado.',
  pairOtherName:
    'Este enlace pertenece a una persona distinta de la de la invitación de este dispositivo. No se ha cambiado nada.',
  pairingDisabled:
    'El servidor no permite que tu clave vincule dispositivos. Pide al operador que configure private-channels.',
  pairingNotStored:
    'Este navegador no puede guardar datos, así que no puede compartir canales con tus otros dispositivos.',
  pairingFailed: 'Tus dispositivos no pueden compartir sus canales en este momento. {0}',
  snapshotIgnored:
    'Una actualización para tus dispositivos estaba dañada o venía de un desconocido. La página la ha ignorado.',
  leavesEverywhere: 'Saldrás de este canal en todos tus dispositivos vinculados.',
  keyReplaced: 'Tu clave se ha sustituido.',
  lostPairing: 'Si has perdido un dispositivo vinculado, desvincúlalo.',
  lostPrivate:
    'Un dispositivo perdido conserva los secretos de tus canales privados, así que sustituye esos canales por otros nuevos.',
  lostKey:
    'Desvincular no revoca una clave. Si un dispositivo perdido tiene tu clave actual, pide primero al administrador del servidor que la sustituya.',
  unpair: 'Desvincular',
  unpairOthers: 'Desvincular otros dispositivos',
  unpairOthersWarning:
    'Tus otros dispositivos no recibirán más cambios y tendrás un enlace nuevo. Conservan los canales y secretos que ya tienen.',
  unpairThis: 'Desvincular este dispositivo',
  unpairThisWarning:
    'Este dispositivo conservará sus canales, pero ya no los compartirá. Para volver a vincularlo necesitas el enlace.',
  pairReplaces:
    'Este dispositivo ya está vinculado. Dejará de compartir con sus dispositivos actuales. Nunca uses un enlace anterior a la desvinculación de un dispositivo.',
  pairingEmpty:
    'El servidor no tiene canales para este enlace. Abre la página en tu otro dispositivo y comprueba que el enlace no ha cambiado.',
  leftElsewhere:
    'Has salido de {0} en otro dispositivo. El canal sigue aquí porque tiene mensajes sin enviar.',
  unpairFreeNames:
    'Si el operador no ha reservado tu nombre, un dispositivo conectado conserva ese nombre. Tendrás que elegir otro.',
};
