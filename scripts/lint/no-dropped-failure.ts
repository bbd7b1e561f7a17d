import type { RuleTester } from 'oxlint/plugins-dev';
import { isFailureClass, isUnreadHelper } from './failure-classes.ts';

type Rule = Parameters<RuleTester['run']>[1];

/** An expression below one of these only decides which way the code takes. */
const TESTS = ['BinaryExpression', 'UnaryExpression', 'IfStatement'];

/** A handler that has one of these passes an error on. */
const RETHROWS = /\bthrow\b|\.throwIfAborted\(|\bPromise\.reject\(/;

/** Without one of these, a `try` block only parses or computes. */
const READS = /\bawait\b|Sync\(/;

const RETURNS_VALUE = /\breturn\s+[^;]/;

const SHOW_IT = 'Throw the failure, or show it in the result as "not checked".';

const NO_DEFAULT = 'Undefined stands for a failed read here. Handle it, and give it no default value.';

/** A failed read must not pass for an answer. `src/core/errors.ts` has the helpers that this rule watches. */
export const noDroppedFailure: Rule = {
  create(context) {
    const { sourceCode } = context;
    type Node = Parameters<typeof sourceCode.getScope>[0];

    const listReads = (declaration: Node, name: string): Node[] => {
      const variable = sourceCode.getDeclaredVariables(declaration).find((each) => each.name === name);
      return (variable?.references ?? []).filter((each) => each.isRead()).map(({ identifier }) => identifier);
    };

    const isOnlyTested = (node: Node): boolean => {
      const { parent } = node;
      if (parent?.type === 'ConditionalExpression') return parent.test === node;
      if (parent?.type === 'LogicalExpression') {
        return (parent.operator === '&&' && parent.left === node) || isOnlyTested(parent);
      }
      return TESTS.includes(parent?.type ?? '');
    };

    /** A result that is passed on as a whole keeps its failure. */
    const keepsFailure = (result: Node): boolean => {
      const { parent } = result;
      if (parent?.type === 'AwaitExpression') return keepsFailure(parent);
      if (parent?.type === 'ExpressionStatement') return false;
      if (parent?.type === 'MemberExpression')
        return sourceCode.getText(parent.property) === 'failure' && !isOnlyTested(parent);
      if (parent?.type !== 'VariableDeclarator') return !isOnlyTested(result);

      if (parent.id.type === 'Identifier') return listReads(parent, parent.id.name).some(keepsFailure);
      return listReads(parent, 'failure').some((read) => !isOnlyTested(read));
    };

    const ignoresParameter = (handler: Node | undefined): boolean => {
      if (handler?.type !== 'ArrowFunctionExpression') return false;
      return sourceCode.getDeclaredVariables(handler).every(({ references }) => references.length === 0);
    };

    const isComparedWithFailureClass = ({ parent }: Node): boolean =>
      parent?.type === 'BinaryExpression' &&
      parent.operator === 'instanceof' &&
      isFailureClass(sourceCode.getText(parent.right), context.filename, sourceCode.text);

    /** An exception may stand above the node, or inside it, above the line that drops the failure. */
    const reportWithin = (node: Node): void => {
      const exception = sourceCode.getCommentsInside(node).find(({ value }) => value.includes('no-dropped-failure'));
      context.report({ node: (exception && sourceCode.getTokenAfter(exception)) ?? node, message: SHOW_IT });
    };

    const alwaysThrows = (body: Node): boolean =>
      body.type === 'BlockStatement' &&
      body.body.at(-1)?.type === 'ThrowStatement' &&
      !/return|continue|break/.test(getCode(body));

    /** The same as `dropFailure`, written by hand. */
    const checkHandler = (handler: Node & { readonly body: Node }, parameter: Node | null | undefined): void => {
      if (parameter?.type !== 'Identifier' || alwaysThrows(handler.body)) return;
      const reads = listReads(handler, parameter.name);
      const isDropped = reads.every((read) => isOnlyTested(read) || read.parent?.type === 'ThrowStatement');
      if (isDropped && reads.some(isComparedWithFailureClass)) reportWithin(handler);
    };

    const getCode = (node: Node): string =>
      sourceCode
        .getTokens(node)
        .map(({ value }) => (value === 'return' || value === 'throw' || value === 'await' ? ` ${value} ` : value))
        .join('');

    /** Whether the value of a promise is used, and not only its end. */
    const isUsed = ({ parent }: Node): boolean => {
      if (parent?.type === 'AwaitExpression' || parent?.type === 'ChainExpression') return isUsed(parent);
      return (
        parent?.type !== 'ExpressionStatement' && !(parent?.type === 'UnaryExpression' && parent.operator === 'void')
      );
    };

    /** A handler that answers for any error without looking at it. An empty block answers nothing. */
    const isCatchAll = (handler: Node | undefined): boolean => {
      if (handler?.type !== 'ArrowFunctionExpression' || !ignoresParameter(handler)) return false;
      const code = getCode(handler.body);
      return !RETHROWS.test(code) && (handler.body.type !== 'BlockStatement' || RETURNS_VALUE.test(code));
    };

    /** The expressions that replace an undefined `value`, or what an optional chain takes from it, by a default. */
    const listDefaults = (value: Node): Node[] => {
      const { parent } = value;
      switch (parent?.type) {
        case 'AwaitExpression':
        case 'ChainExpression':
          return listDefaults(parent);
        case 'MemberExpression':
          return parent.optional || value.type === 'MemberExpression' ? listDefaults(parent) : [];
        case 'LogicalExpression':
          return parent.operator !== '&&' && parent.left === value ? [parent] : listDefaults(parent);
        case 'ConditionalExpression':
          return parent.test === value ? [] : listDefaults(parent);
        case 'CallExpression':
          return sourceCode.getText(parent.callee) === 'Boolean' ? [parent] : [];
        case 'VariableDeclarator':
          return parent.id.type === 'Identifier' ? listReads(parent, parent.id.name).flatMap(listDefaults) : [];
        default:
          return [];
      }
    };

    const checkDefaults = (call: Node, helper: Node | undefined): void => {
      if (helper?.type !== 'Identifier' || call.parent?.type !== 'AwaitExpression') return;
      const defaults = listDefaults(call);
      if (defaults.length === 0 || !isUnreadHelper(helper.name, context.filename, sourceCode.text)) return;
      for (const node of defaults) context.report({ node, message: NO_DEFAULT });
    };

    return {
      TryStatement({ block, handler }) {
        if (handler === null) return;
        checkHandler(handler, handler.param);

        const code = getCode(handler.body);
        const isAnswer = handler.param === null && RETURNS_VALUE.test(code) && !RETHROWS.test(code);
        if (isAnswer && READS.test(getCode(block))) reportWithin(handler);
      },
      CallExpression(node) {
        const callee = sourceCode.getText(node.callee);
        const [first, second] = node.arguments;

        checkDefaults(node, callee.endsWith('.catch') ? first : node.callee);
        if (callee === 'dropFailure') context.report({ node, message: SHOW_IT });
        if (callee === 'readOrElse' && ignoresParameter(second)) reportWithin(node);
        if (callee === 'tryRead' && !keepsFailure(node)) context.report({ node, message: SHOW_IT });
        if (callee.endsWith('.catch') && first?.type === 'ArrowFunctionExpression')
          checkHandler(first, first.params[0]);

        const onFailure = callee.endsWith('.catch') ? first : callee.endsWith('.then') ? second : undefined;
        if (onFailure !== undefined && isCatchAll(onFailure) && isUsed(node))
          context.report({ node: onFailure, message: SHOW_IT });
      },
    };
  },
};
