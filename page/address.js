// SPDX-License-Identifier: MPL-2.0
//
// Where the page is. A server has it at `/` and at `/mles/`, and a proxy may have both below a path.

/** The address at which the page was opened, without a password that may be in it. */
export const HERE = new URL('.', location.origin + location.pathname);

const pathOf = ({ pathname }) => pathname.replace(/(\/mles)?\/$/, '');

/** The path of the server, such as '' or '/chat'. It is the same for both addresses of the page. */
export const PATH = pathOf(HERE);

/** Whether an address is one of this page. */
export const isHere = (url) => url.origin === HERE.origin && pathOf(url) === PATH;

/** The folder of the worker and the manifest, also if the page was opened at `/`. */
export const FOLDER = new URL(`${HERE.origin}${PATH}/mles/`);
