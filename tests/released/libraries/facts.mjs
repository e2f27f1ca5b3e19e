// SPDX-License-Identifier: MPL-2.0
//
// Prints what a program may rely on in the JavaScript library, for `check`.

import { readFileSync } from 'node:fs';

import ts from '../../../.ci/javascript-tools/node_modules/typescript/lib/typescript.js';

const LIBRARY = new URL('../../../javascript/', import.meta.url);
const options = { name: 'a', WebSocket: class {} };
/** The arguments with which to construct a class, in order to see its fields. */
const SAMPLES = {
  Client: ['wss://localhost/#channel=c', options],
  PrivateClient: [`wss://localhost/#secret=${'A'.repeat(43)}`, options],
  Feed: ['wss://localhost', 'c', options],
  Keys: [],
};
const printer = ts.createPrinter({ removeComments: true });

/** @param {string} file */
const read = (file) => readFileSync(new URL(file, LIBRARY), 'utf8');

/** @param {ts.Node} node */
const spell = (node) =>
  printer.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile()).replace(/\s+/g, ' ');

/** @param {readonly ts.Node[]} nodes */
const required = (nodes) => nodes.filter((node) => !node.questionToken && !node.dotDotDotToken);

/**
 * An input may accept further types, and may not require further fields.
 *
 * @type {(path: string, type: ts.TypeNode, isInput: boolean) => void}
 */
function printType(path, type, isInput) {
  const parts = ts.isUnionTypeNode(type) ? type.types : [type];
  const names = parts.map((part) => (part.members ? 'object' : spell(part)));
  if (isInput) for (const name of names) console.log(path, 'accepts', name);
  else console.log(path, 'is', names.sort().join(' | '));
  for (const { members } of parts) if (members) printMembers(path, members, isInput);
}

/** @type {(path: string, members: readonly ts.Node[], isInput: boolean) => void} */
function printMembers(path, members, isInput) {
  const nameOf = (member) => member.name?.text ?? 'constructor';
  if (isInput) console.log(path, `requires {${required(members).map(nameOf).sort()}}`);
  for (const member of members) printDeclaration(`${path}.${nameOf(member)}`, member, isInput);
}

/** @type {(path: string, node: ts.Node, isInput: boolean) => void} */
function printDeclaration(path, node, isInput) {
  const { members, parameters, type, heritageClauses = [] } = node;
  for (const clause of heritageClauses) {
    for (const base of clause.types) console.log(path, 'extends', spell(base));
  }
  if (members) return printMembers(path, members, isInput);
  if (parameters) {
    for (let count = required(parameters).length; count <= parameters.length; count += 1) {
      console.log(path, `takes ${count} arguments`);
    }
    parameters.forEach((parameter, index) => printType(`${path}(${index})`, parameter.type, true));
    if (type) printType(`${path}()`, type, false);
    return;
  }
  const isReadOnly = ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Readonly;
  if (ts.isPropertyDeclaration(node) && !isReadOnly) console.log(path, 'is writable');
  printType(node.questionToken ? `${path}?` : path, type, isInput);
}

/** @type {(path: string, file: string) => void} */
function printDeclarations(path, file) {
  const { statements } = ts.createSourceFile(file, read(file), ts.ScriptTarget.Latest, true);
  for (const node of statements.flatMap((node) => node.declarationList?.declarations ?? node)) {
    if (!(ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Export)) continue;
    const isInput = /(Options|Fields|Reference|Reaction|Inside)$/.test(node.name.text);
    printDeclaration(`${path} ${node.name.text}`, node, isInput);
  }
}

/** @type {(path: string, file: string) => Promise<void>} */
async function printValues(path, file) {
  for (const [name, value] of Object.entries(await import(new URL(file, LIBRARY)))) {
    console.log(path, name, 'exists as', typeof value);
    const instance = name in SAMPLES ? new value(...SAMPLES[name]) : {};
    const fields = [value.prototype ?? {}, instance].flatMap(Object.getOwnPropertyNames);
    for (const field of fields) {
      if (field !== 'constructor') console.log(path, `${name}.${field} exists`);
    }
    for (const field of Object.getOwnPropertyNames(value)) {
      if (!(field in class {})) console.log(path, `${name}.${field} exists statically`);
    }
  }
}

for (const [entry, files] of Object.entries(JSON.parse(read('package.json')).exports)) {
  printDeclarations(`mles${entry.slice(1)}`, files.types);
  await printValues(`mles${entry.slice(1)}`, files.default);
}
