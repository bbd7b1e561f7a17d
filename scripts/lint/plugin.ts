import { dirname, join, relative } from 'node:path';
import type { RuleTester } from 'oxlint/plugins-dev';
import { checkImport } from './layers.ts';

type Rule = Parameters<RuleTester['run']>[1];

/** The rules of `layers.ts`, for static imports, re-exports and `import()`. */
const layers: Rule = {
  create(context) {
    const file = relative(context.cwd, context.filename);
    const check = (node: Parameters<typeof context.sourceCode.getRange>[0], name: string, isTypeOnly: boolean) => {
      const isPackage = !name.startsWith('.');
      const message = checkImport({
        file,
        target: isPackage ? name : join(dirname(file), name),
        isPackage,
        isTypeOnly,
      });
      if (message !== undefined) context.report({ node, message });
    };
    return {
      ImportDeclaration: (node) => check(node, node.source.value, node.importKind === 'type'),
      ExportAllDeclaration: (node) => check(node, node.source.value, node.exportKind === 'type'),
      ExportNamedDeclaration(node) {
        if (node.source !== null) check(node, node.source.value, node.exportKind === 'type');
      },
      ImportExpression(node) {
        if (node.source.type === 'Literal') check(node, String(node.source.value), false);
      },
    };
  },
};

/** Forbids `{ ...{ a, b } }`, `[...[a, b]]` and `const [a, b] = [x, y]`, which only save lines. */
const noFolding: Rule = {
  create: (context) => ({
    SpreadElement(node) {
      if (node.argument.type === 'ObjectExpression' || node.argument.type === 'ArrayExpression') {
        context.report({ node, message: 'Write these entries without the spread.' });
      }
    },
    VariableDeclarator(node) {
      const value = node.init?.type === 'TSAsExpression' ? node.init.expression : node.init;
      const isFolded =
        (node.id.type === 'ArrayPattern' && value?.type === 'ArrayExpression' && !hasSpread(value.elements)) ||
        (node.id.type === 'ObjectPattern' && value?.type === 'ObjectExpression' && !hasSpread(value.properties));
      if (isFolded) context.report({ node, message: 'Write one declaration for each variable.' });
    },
  }),
};

const hasSpread = (entries: readonly ({ readonly type: string } | null)[]): boolean =>
  entries.some((entry) => entry?.type === 'SpreadElement');

/** Jest compares a regular expression inside `toMatchObject` like an empty object, so any text passes. */
const noRegexInMatchObject: Rule = {
  create: (context) => ({
    Literal(node) {
      if (!('regex' in node)) return;
      let parent = node.parent;
      while (['Property', 'ObjectExpression', 'ArrayExpression'].includes(parent.type) && parent.parent !== null) {
        parent = parent.parent;
      }
      if (parent.type !== 'CallExpression' || parent.callee.type !== 'MemberExpression') return;
      const { property } = parent.callee;
      if (property.type === 'Identifier' && ['toMatchObject', 'objectContaining'].includes(property.name)) {
        context.report({ node, message: 'This accepts any text. Use expect.stringMatching.' });
      }
    },
  }),
};

// oxlint-disable-next-line import/no-default-export -- oxlint loads a plugin's default export
export default {
  meta: { name: 'ledgerhold' },
  rules: { layers, 'no-folding': noFolding, 'no-regex-in-match-object': noRegexInMatchObject },
};
