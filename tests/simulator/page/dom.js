// Creates elements. A string always becomes text, never markup.

/** @typedef {Record<string, string | number | boolean>} Attributes */

/** @param {string} namespace */
function creator(namespace) {
  /** @type {(tag: string, attributes: Attributes, ...children: (Node | string)[]) => Element} */
  return (tag, attributes, ...children) => {
    const element = document.createElementNS(namespace, tag);
    for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, `${value}`);
    element.append(...children);
    return element;
  };
}

export const html = creator('http://www.w3.org/1999/xhtml');
export const svg = creator('http://www.w3.org/2000/svg');

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {Record<string, unknown>} conditions */
export const classes = (conditions) =>
  Object.keys(conditions)
    .filter((name) => conditions[name])
    .join(' ');
