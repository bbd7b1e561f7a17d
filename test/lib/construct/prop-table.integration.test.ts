import { expect, test } from '@jest/globals';
import { PROP_NAMES } from '#core/checks/remedy.ts';
import { type AnyPropTable, CHAIN_PROPS, NETWORK_PROPS, NODE_PROPS } from '#lib/construct/prop-table.ts';

const tables: readonly AnyPropTable[] = [NETWORK_PROPS, NODE_PROPS, CHAIN_PROPS];

test.each(Object.entries(PROP_NAMES))('the prop that advice names for the key %s is %s, and sets it', (key, prop) => {
  const keys = tables.flatMap((table) => table[prop]?.key ?? []);

  expect(keys.some((each) => each === key || each.startsWith(`${key}.`))).toBe(true);
});
