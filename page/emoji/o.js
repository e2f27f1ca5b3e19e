// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
o2=🅾️ o=⭕ ocean=🌊 octopus=🐙 oden=🍢 office=🏢 office_worker=🧑‍💼 oil_drum=🛢️ ok=🆗 ok_hand=👌
ok_man=🙆‍♂️ ok_person=🙆 ok_woman=🙆‍♀️ old_key=🗝️ older_adult=🧓 older_man=👴 older_woman=👵
olive=🫒 om=🕉️ oman=🇴🇲 on=🔛 oncoming_automobile=🚘 oncoming_bus=🚍 oncoming_police_car=🚔
oncoming_taxi=🚖 one=1️⃣ one_piece_swimsuit=🩱 onion=🧅 open_book=📖 open_file_folder=📂
open_hands=👐 open_mouth=😮 open_umbrella=☂️ ophiuchus=⛎ orange=🍊 orange_book=📙
orange_circle=🟠 orange_heart=🧡 orange_square=🟧 orangutan=🦧 orthodox_cross=☦️ otter=🦦
outbox_tray=📤 owl=🦉 ox=🐂 oyster=🦪
`;
