// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
qatar=🇶🇦 question=❓
`;
