import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { formatConfig } from '#config/yaml/format.ts';
import { parseWithSourceMap } from '#config/yaml/source-map.ts';

test('a written config is read with the same keys and values', async () => {
  const unit = fc.constantFrom('a', '<<', '\u00a0', '«', '’', '"', "'", ':', '-', '#', ' ', '\t', '\n', '\\');
  const text = fc.string({ unit, maxLength: 4 });
  const settings = fc.dictionary(text, fc.oneof(text, fc.array(text), fc.dictionary(text, text)));
  await fc.assert(
    fc.property(settings, (root) => {
      expect(parseWithSourceMap('', formatConfig(root)).root).toEqual(root);
    }),
  );
});

test('other text is written without quotes or escapes', () => {
  expect(formatConfig({ folder: '/Zürich/bank’s' })).toBe('folder: /Zürich/bank’s\n');
});
