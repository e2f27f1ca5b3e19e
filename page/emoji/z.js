// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
zambia=🇿🇲 zany_face=🤪 zap=⚡ zebra=🦓 zero=0️⃣ zimbabwe=🇿🇼 zipper_mouth_face=🤐 zombie=🧟
zombie_man=🧟‍♂️ zombie_woman=🧟‍♀️ zzz=💤
`;
