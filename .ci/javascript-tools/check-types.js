// SPDX-License-Identifier: MPL-2.0
//
// Runs the checks of `tsc --checkJs --strict` on the files in the arguments. Unlike the command
// `tsc`, it does not report errors inside other files that these files import.

import ts from 'typescript';

const files = process.argv.slice(2);
const program = ts.createProgram(files, {
  allowJs: true,
  checkJs: true,
  strict: true,
  noEmit: true,
  target: ts.ScriptTarget.ES2023, // page/browsers.test.js rejects what Safari 15.4 lacks
  module: ts.ModuleKind.ES2022,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  types: [],
});
const errors = ts.sortAndDeduplicateDiagnostics(
  files.flatMap((file) => ts.getPreEmitDiagnostics(program, program.getSourceFile(file))),
);
process.stderr.write(ts.formatDiagnostics(errors, ts.createCompilerHost({})));
process.exitCode = errors.length === 0 ? 0 : 1;
