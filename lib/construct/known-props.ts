import { formatSuggestion } from '#core/text/nearest.ts';
import type { LedgerholdProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { type AnyPropTable, CHAIN_PROPS, NETWORK_PROPS, NODE_PROPS } from './prop-table.ts';
import { isChain, isPlainObject } from './prop-values.ts';

/** In JavaScript, or after a spread, no compiler finds a misspelt prop. Throws `PropsInvalid`. */
export function assertKnownProps(props: LedgerholdProps): void {
  assertRows('', props, NETWORK_PROPS);

  for (const [index, node] of props.nodes.entries())
    assertRows(`nodes[${index}].`, node, isChain(node) ? CHAIN_PROPS : NODE_PROPS);
}

function assertRows(at: string, props: object, table: AnyPropTable): void {
  for (const [name, value] of Object.entries(props)) {
    if (value === undefined) continue;

    const row = Object.hasOwn(table, name) ? table[name] : undefined;
    if (row === undefined)
      throw new PropsInvalid(`\`${at}${name}\` is not a prop`, formatSuggestion(name, Object.keys(table)));

    if (row.isSwitch && typeof value === 'boolean') continue;
    if (value === null || (row.isObject && !isPlainObject(value)))
      throw new PropsInvalid(`\`${at}${name}\` has the wrong type`, 'Give what its type says, or leave it out.');

    if (row.needsTests && Object(props).testRestoreEvery === false)
      throw new PropsInvalid(`\`${name}\` has no schedule`, 'Leave out either it or `testRestoreEvery: false`.');

    if (row.fields !== undefined) assertRows(`${at}${name}.`, value, row.fields);
  }
}
