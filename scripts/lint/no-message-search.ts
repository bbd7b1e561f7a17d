import type { RuleTester } from 'oxlint/plugins-dev';

type Rule = Parameters<RuleTester['run']>[1];

/** The fields that hold a sentence for people. */
const SENTENCE_FIELD = /^(?:text|message|title|reason|remedy|why)$/;

/** Methods of a string that look for something in it. */
const SEARCH_METHOD = /^(?:includes|startsWith|endsWith|indexOf|lastIndexOf|match|matchAll|search|split)$/;

/** Methods of a regular expression. */
const PATTERN_METHOD = /^(?:test|exec)$/;

/** A decision that searches a message changes when the message is reworded. `.oxlintrc.json` names the exceptions. */
export const noMessageSearch: Rule = {
  create(context) {
    const { sourceCode } = context;
    type Node = Parameters<typeof sourceCode.getScope>[0];

    const isDestructured = (node: Node, name: string): boolean => {
      let scope: ReturnType<typeof sourceCode.getScope> | null = sourceCode.getScope(node);
      while (scope !== null && !scope.set.has(name)) scope = scope.upper;

      const parent = scope?.set.get(name)?.identifiers[0]?.parent;
      const owner = parent?.type === 'AssignmentPattern' ? parent.parent : parent;
      return owner?.type === 'Property';
    };

    const isSentence = (node: Node): boolean => {
      const source = sourceCode.getText(node);
      if (source.startsWith('getErrorMessage(') && source.indexOf(')') === source.length - 1) return true;

      const names = source.split(/\??\./);
      const name = names.at(-1) ?? '';
      if (!SENTENCE_FIELD.test(name)) return false;

      // Parsers call their input `text` too, so that name counts only as the field of an object.
      return name !== 'text' || names.length > 1 || isDestructured(node, name);
    };

    return {
      CallExpression(node) {
        if (node.callee.type !== 'MemberExpression') return;

        const method = sourceCode.getText(node.callee.property);
        const [argument] = node.arguments;
        const searchesString = SEARCH_METHOD.test(method) && isSentence(node.callee.object);
        const appliesPattern = PATTERN_METHOD.test(method) && argument !== undefined && isSentence(argument);

        if (searchesString || appliesPattern)
          context.report({
            node,
            message: 'Do not search a message. Give its finding or error a field, and read that.',
          });
      },
    };
  },
};
