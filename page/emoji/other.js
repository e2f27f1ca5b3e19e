// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
+1=👍 -1=👎 100=💯 1234=🔢 1st_place_medal=🥇 2nd_place_medal=🥈 3rd_place_medal=🥉 8ball=🎱
`;
