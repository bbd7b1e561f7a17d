import { type ScalarTag, stringify } from 'yaml';
import { isMisreadUnescaped } from './text.ts';

const escapeCharacter = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

const ESCAPED_STRING: ScalarTag = {
  tag: 'tag:yaml.org,2002:str',
  default: true,
  // The library writes a merge key without quotes, and drops the spaces of a blank block.
  identify: (value) => typeof value === 'string' && (/^(<<|\s+)$/.test(value) || isMisreadUnescaped(value)),
  resolve: (text) => text,
  stringify: ({ value }) => JSON.stringify(value).replaceAll(/[^ -~]/g, escapeCharacter),
};

/**
 * Writes YAML that `parseWithSourceMap` reads as the same JSON value. A stored config is reviewed before it is written,
 * so neither a merge key nor a `Map` may turn into settings.
 */
export const formatConfig = (root: object): string =>
  stringify(JSON.parse(JSON.stringify(root)), { customTags: (tags) => [ESCAPED_STRING, ...tags], lineWidth: 0 });
