// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
jack_o_lantern=🎃 jamaica=🇯🇲 japan=🗾 japanese_castle=🏯 japanese_goblin=👺 japanese_ogre=👹
jar=🫙 jeans=👖 jellyfish=🪼 jersey=🇯🇪 jigsaw=🧩 jordan=🇯🇴 joy=😂 joy_cat=😹 joystick=🕹️ jp=🇯🇵
judge=🧑‍⚖️ juggling_person=🤹
`;
