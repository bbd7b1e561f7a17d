import { describe, expect, test } from '@jest/globals';
import { ConfigInvalid, parseConfig } from '#config/parse.ts';
import { decodeText } from '#core/text/decode-text.ts';

const text = `# Das Netz – für uns
network: acme
vault:
  folder: './a\u00a0b'
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - name: chain
    protocol: ethereum
    client: geth
    monitor: { rpc: 'http://127.0.0.1:1' }
    validators: [{ name: bank-a, rpc: 'http://127.0.0.1:1' }]
    timesADay: 4
`;
const right = parseConfig('a.yaml', text);
const utf16 = (given: string, bigEndian = false) => {
  const bytes = Buffer.from(given, 'utf16le');
  return bigEndian ? bytes.swap16() : bytes;
};

function problemsOf(given: string) {
  try {
    parseConfig('a.yaml', given);
  } catch (error) {
    if (error instanceof ConfigInvalid) return error.problems;
    throw error;
  }
  return [];
}

describe('a config’s text encoding', () => {
  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a BOM', Buffer.from(`\ufeff${text}`)],
    ['UTF-16, little endian, with a BOM', utf16(`\ufeff${text}`)],
    ['UTF-16, big endian, with a BOM', utf16(`\ufeff${text}`, true)],
    ['text with Windows line endings', Buffer.from(text.replaceAll('\n', '\r\n'))],
    ['text with old Macintosh line endings', Buffer.from(text.replaceAll('\n', '\r'))],
  ])('a config file encoded as %s is parsed correctly', (_what, bytes) => {
    expect(parseConfig('a.yaml', decodeText(bytes))).toEqual(right);
  });

  test.each([false, true])('UTF-16 without a byte order mark is refused, with the cause (big endian: %s)', (isBig) => {
    expect(problemsOf(decodeText(utf16(text, isBig)))).toMatchObject([{ message: expect.stringMatching(/as UTF-8/) }]);
  });

  test.each(['\u00a0', '\u2003', '\u202f', '\u3000'])('a config is read correctly if its spaces are %j', (space) => {
    expect(parseConfig('a.yaml', text.replaceAll('  ', `${space} `).replace('network: ', `network:${space}`))).toEqual(
      right,
    );
  });
});

describe('common typing mistakes in a config', () => {
  test('a typographic quote in the config is reported with its position and a fix', () => {
    expect(problemsOf(text.replace('acme', '“acme”'))).toMatchObject([
      { line: 2, column: 10, message: expect.stringMatching(/typographic quote.*write "/) },
    ]);
    expect(problemsOf(text.replace('acme', 'acme # “ours”'))).toEqual([]);
  });

  test('a single value in place of a list is reported with its position and a fix', () => {
    const age = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
    expect(problemsOf(text.replace('none', `{ recipients: ${age} }`))).toMatchObject([
      { line: 5, path: 'encryption.recipients', message: 'should be a list' },
    ]);
  });

  test('tab-indented config lines are reported with their position and a fix', () => {
    expect(problemsOf(text.replaceAll(/^ {2}/gm, '\t'))).toMatchObject([
      { line: 4, column: 1, message: expect.stringMatching(/tab.*use spaces/) },
    ]);
  });
});
