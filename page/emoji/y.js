// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
yarn=🧶 yawning_face=🥱 yellow_circle=🟡 yellow_heart=💛 yellow_square=🟨 yemen=🇾🇪 yen=💴
yin_yang=☯️ yo_yo=🪀 yum=😋
`;
