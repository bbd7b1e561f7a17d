import { relative } from 'node:path';
import type { RuleTester } from 'oxlint/plugins-dev';
import { findRequiredSubpath, resolveImport } from './import-paths.ts';
import { checkImport } from './layers.ts';
import { noDroppedFailure } from './no-dropped-failure.ts';
import { noMessageSearch } from './no-message-search.ts';

type Rule = Parameters<RuleTester['run']>[1];

/** The rules of `layers.ts`, for static imports, re-exports and `import()`. */
const layers: Rule = {
  create(context) {
    const file = relative(context.cwd, context.filename);
    const check = (node: Parameters<typeof context.sourceCode.getRange>[0], name: string, isTypeOnly: boolean) => {
      const target = resolveImport(file, name);
      const subpath = findRequiredSubpath(file, name);
      const message = checkImport({ file, target: target ?? name, isPackage: target === undefined, isTypeOnly });
      if (message !== undefined) context.report({ node, message });
      else if (subpath !== undefined) context.report({ node, message: `Import it as ${subpath}.` });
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

/** An expression whose value is the name of a kind or a ledger. */
const VARIANT_NAME = /(?:[tT]arget\??\.kind|[pP]rotocol(?:\??\.name)?)$/;
/** The code of one kind. */
const VARIANT_FILE = /^src\/(?:features\/restore\/kinds\/[^/]+\/|core\/kinds\/(?!kinds?\.ts))/;
/** The format of a ledger's own plan. */
const VARIANT_FORMAT = /^ledgerhold\/(?!network-).+-restore-plan\//;

/** Generic restore code reaches kinds and ledgers through their tables. It may import their types. */
const noVariantNames: Rule = {
  create(context) {
    type Node = Parameters<typeof context.sourceCode.getRange>[0];
    const isName = (node: Node) => VARIANT_NAME.test(context.sourceCode.getText(node));
    const isText = (node: Node) => /^\[?\s*['`]/.test(context.sourceCode.getText(node));
    const report = (node: Node) =>
      context.report({
        node,
        message: 'Name no kind or ledger here. Add an operation to RestoreKind or RestoreLedger.',
      });
    const compare = (node: Node, one: Node, other: Node) => {
      if ((isName(one) && isText(other)) || (isText(one) && isName(other))) report(node);
    };
    const checkFile = (node: Node, name: string) => {
      if (VARIANT_FILE.test(resolveImport(relative(context.cwd, context.filename), name) ?? '')) report(node);
    };
    return {
      BinaryExpression: (node) => compare(node, node.left, node.right),
      CallExpression(node) {
        const [first] = node.arguments;
        if (node.callee.type === 'MemberExpression' && first !== undefined) compare(node, node.callee.object, first);
      },
      Literal(node) {
        if (VARIANT_FORMAT.test(String(node.value))) report(node);
      },
      ExportAllDeclaration: (node) => checkFile(node, node.source.value),
      ExportNamedDeclaration(node) {
        if (node.source !== null) checkFile(node, node.source.value);
      },
      SwitchStatement(node) {
        if (isName(node.discriminant)) report(node);
      },
      ImportDeclaration(node) {
        if (node.importKind !== 'type') checkFile(node, node.source.value);
      },
      ImportExpression(node) {
        if (node.source.type === 'Literal') checkFile(node, String(node.source.value));
      },
    };
  },
};

/** The functions that list a node's backups or their files. */
const BACKUP_LISTINGS = ['listSetObjects', 'listOpenSeqs'];
/** A prefix with the files of backups. */
const BACKUP_PREFIX = /\/runs\/|\/pieces\/|getChunksPrefix|getAttemptPrefix(?!.*receipts)/;

/** Readers that each list the backups come to different conclusions. `.oxlintrc.json` names the exceptions. */
const noBackupListings: Rule = {
  create(context) {
    const message = 'Decide from the rows of `takeInventory`, not from a listing of your own.';
    return {
      ImportSpecifier(node) {
        if (BACKUP_LISTINGS.includes(context.sourceCode.getText(node.imported))) context.report({ node, message });
      },
      CallExpression(node) {
        const [prefix] = node.arguments;
        if (prefix === undefined || !/\.list$|^listObject(s|Sizes)$/.test(context.sourceCode.getText(node.callee)))
          return;
        if (BACKUP_PREFIX.test(context.sourceCode.getText(prefix))) context.report({ node, message });
      },
    };
  },
};

/** A file that has one of these names can get a vault's janitor. */
const JANITOR_SOURCES = /\b(?:VaultJanitor|openJanitor|ExpirePorts|create(?:S3|Folder)Janitor)\b/;

/** An auditor must find every reason for a deletion in one place. `.oxlintrc.json` names that place. */
const noVaultDeletion: Rule = {
  create(context) {
    const message = 'Delete from a vault with `removeObject` of src/vault/files/remove.ts, which takes a reason.';
    const mayHaveJanitor = JANITOR_SOURCES.test(context.sourceCode.text);
    const isDeletion = (method: string, owner: string): boolean => {
      if (method === 'sweepUnfinished') return true;
      // That of a plan is a list of keys.
      if (method !== 'remove' || owner === 'plan') return false;

      const ownsSnapshots = /(?:snapshots|volumes|copies)$/.test(owner);
      return /\bjanitor$/.test(owner) || (mayHaveJanitor && !ownsSnapshots);
    };

    return {
      MemberExpression(node) {
        const method = context.sourceCode.getText(node.property).replaceAll("'", '');
        if (isDeletion(method, context.sourceCode.getText(node.object))) context.report({ node, message });
      },
      VariableDeclarator(node) {
        if (node.id.type !== 'ObjectPattern' || node.init === null) return;

        const owner = context.sourceCode.getText(node.init);
        const names = node.id.properties.flatMap((each) => ('key' in each ? context.sourceCode.getText(each.key) : []));
        if (/janitor/i.test(owner) && names.some((name) => isDeletion(name, owner))) context.report({ node, message });
      },
    };
  },
};

// oxlint-disable-next-line import/no-default-export -- oxlint loads a plugin's default export
export default {
  meta: { name: 'ledgerhold' },
  rules: {
    layers,
    'no-backup-listings': noBackupListings,
    'no-dropped-failure': noDroppedFailure,
    'no-folding': noFolding,
    'no-message-search': noMessageSearch,
    'no-regex-in-match-object': noRegexInMatchObject,
    'no-variant-names': noVariantNames,
    'no-vault-deletion': noVaultDeletion,
  },
};
