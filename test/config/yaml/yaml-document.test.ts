import { describe, expect, test } from '@jest/globals';
import { parseWithSourceMap } from '#config/yaml/source-map.ts';
import { MAX_CONFIG_DEPTH, MAX_CONFIG_VALUES } from '#core/parsing/input-limits.ts';

const parse = (text: string) => parseWithSourceMap('ledgerhold.yaml', text);
const nest = (depth: number, inner = '1') => `${'['.repeat(depth)}${inner}${']'.repeat(depth)}`;

describe('the YAML of a config', () => {
  test('the config’s YAML may use one alias 120 times', () => {
    const { root } = parse(`members:\n  - region: &r eu-west-1\n${'  - region: *r\n'.repeat(119)}`);
    expect(root).toEqual({ members: Array(120).fill({ region: 'eu-west-1' }) });
  });

  test('the config’s YAML may merge a mapping into another', () => {
    expect(parse('a: &a { x: 1, y: 2 }\nb: { <<: *a, y: 3 }').getValue(['b'])).toEqual({ x: 1, y: 3 });
  });

  test('the config’s YAML may be nested up to the limit, and may end with an empty document', () => {
    expect(parse(nest(MAX_CONFIG_DEPTH)).syntax).toEqual([]);
    expect(parse('---\na: 1\n---\n').root).toEqual({ a: 1 });
  });

  const laughs = Array.from({ length: 9 }, (_, n) => `a${n + 1}: &a${n + 1} [${`*a${n}, `.repeat(9)}]`).join('\n');

  test.each([
    ['one level too deep', `a: 1\nb: ${nest(MAX_CONFIG_DEPTH)}`, 2, 'nested more than 32'],
    ['far too deep', `a:\n  ${'- '.repeat(50_000)}`, 2, 'nested more than 32'],
    ['too deep through an alias', `a: &a ${nest(20)}\nb: ${nest(20, '*a')}`, 2, 'nested more than 32'],
    ['too many values', `a: 1\nb: [${'x,'.repeat(MAX_CONFIG_VALUES)}]`, 2, 'more than 150000'],
    ['aliases that multiply', `a0: &a0 x\n${laughs}`, 7, 'the aliases expand'],
    ['an alias of itself', 'a: 1\nb: &b [*b]', 2, 'contain itself'],
    ['a merge of a number', 'a: 1\nb: { <<: 3 }', 2, '<< takes'],
    ['a repeated key', 'a: 1\nb: 2\na: 3', 3, 'must be unique'],
    ['two documents', 'a: 1\n---\nb: 2', 2, 'a second document'],
  ])('invalid YAML is refused with its line: %s', (_, text, line, message) => {
    expect(parse(text).syntax).toMatchObject([{ line, message: expect.stringContaining(message) }]);
  });
});
