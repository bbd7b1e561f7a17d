import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { findPosition, ORDERS, OTHER_FOLDERS } from '#scripts/lint/orders.ts';

const ROOT = resolve(import.meta.dirname, '../..');

/** More files than these need a folder for their subject. */
const MAX_TOP_LEVEL_FILES = 12;

const listEntries = (folder: string): string[] =>
  readdirSync(join(ROOT, folder)).filter((name) => !name.startsWith('.') && name !== 'README.md');

test('every layer has an order', () => {
  const layers = [...listEntries('src').map((name) => `src/${name}`), 'lambdas', 'lib'];

  expect(layers.filter((layer) => !(layer in ORDERS))).toEqual([]);
});

describe.each(Object.entries(ORDERS))('%s', (layer, order) => {
  const entries = listEntries(layer);

  test(`has at most ${MAX_TOP_LEVEL_FILES} files at its top`, () => {
    expect(entries.filter((name) => name.includes('.')).slice(MAX_TOP_LEVEL_FILES)).toEqual([]);
  });

  test('has an order that names exactly its folders and top-level files', () => {
    const unplaced = entries.filter((name) => findPosition(order, name) === -1);
    const absent = order.filter((name) => name !== OTHER_FOLDERS && !entries.includes(name));

    expect({ unplaced, absent }).toEqual({ unplaced: [], absent: [] });
  });
});
