// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
x=❌ x_ray=🩻
`;
