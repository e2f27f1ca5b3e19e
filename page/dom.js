// SPDX-License-Identifier: MPL-2.0
//
// Helpers for elements. They take text as text, never as HTML.

import { shortName } from './text.js';

export const $ = (id) => document.getElementById(id);

export function element(tag, className = '', ...children) {
  const made = document.createElement(tag);
  if (className !== '') made.className = className;
  made.append(...children);
  return made;
}

export function button(className, run, ...children) {
  return Object.assign(element('button', className, ...children), { type: 'button', onclick: run });
}

export const nameElement = (name) => element('bdi', '', shortName(name));
