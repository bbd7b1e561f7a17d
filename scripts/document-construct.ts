import { readFileSync, writeFileSync } from 'node:fs';

const readSource = (name: string): string => readFileSync(new URL(`../lib/${name}`, import.meta.url), 'utf8');

const COMMENT = String.raw`/\*\*((?:(?!\*/)[^])*)\*/\s*`;
const INTERFACE = new RegExp(String.raw`${COMMENT}export interface (\w+)(?: extends (\w+))? \{\n([^]*?)\n\}`, 'g');
const FIELD = new RegExp(String.raw`${COMMENT}readonly (\w+\??): (.*);\n`, 'g');
const METHOD = new RegExp(String.raw`\n  ${COMMENT}((?:static )?\w+\(.*) \{\n`, 'g');

const toText = (comment = ''): string => comment.replaceAll(/\s*\n\s*\* ?/g, ' ').trim();
const toCode = (text = ''): string => `\`${text.replaceAll('readonly ', '').replaceAll('|', '\\|')}\``;
const toRow = (...cells: readonly string[]): string =>
  `|${cells.map((cell) => (cell === '' ? ' ' : ` ${cell} `)).join('|')}|`;

/** Renders `spec/construct.md` from the types of `Ledgerhold` and their comments. */
export function renderConstructReference(): string {
  const construct = readSource('construct/ledgerhold.ts');
  const members = [
    ...[...construct.matchAll(FIELD)].map(([, comment, name, type]) =>
      toRow(toCode(`${name}: ${type}`), toText(comment)),
    ),
    ...[...construct.matchAll(METHOD)].map(([, comment, signature]) => toRow(toCode(signature), toText(comment))),
  ];
  const interfaces = [...readSource('props.ts').matchAll(INTERFACE)].flatMap(([, comment, name, base, body]) => [
    `## ${name}\n`,
    `${toText(comment)}${base === undefined ? '' : ` It also has all [${base}](#${base.toLowerCase()}).`}\n`,
    '| prop | type | | default |\n|---|---|---|---|',
    ...[...`${body}\n`.matchAll(FIELD)].map(([, about, field, type]) => {
      const [text = '', fallback = ''] = toText(about).split(/ @default (?:- )?/);
      return toRow(toCode(field), toCode(type), text, fallback);
    }),
    '',
  ]);
  return [
    '# The construct `Ledgerhold`\n',
    '<!-- Written by `npm run generate` from the types. -->\n',
    '[The guide](../docs/aws/set-up.md) shows how to use it.\n',
    '| member | |\n|---|---|',
    ...members,
    '',
    ...interfaces,
  ].join('\n');
}

if (import.meta.main) writeFileSync(new URL('../spec/construct.md', import.meta.url), renderConstructReference());
