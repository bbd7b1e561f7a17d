import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';

const CONFIG = `network: lab
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - { name: bank, protocol: canton, components: { participant: { postgres: { url: { env: URL } } } } }
`;
const ID = `quarry::1220${'ab'.repeat(32)}`;
const FENCE = 'this is a Markdown code fence, not YAML: remove the line';

test.each([
  ['an empty file', '', /:1:1 the config is empty: delete it, and run `ledgerhold init`$/],
  ['only a comment', '# soon\n', /the config is empty/],
  ['a quoted number', `${CONFIG}retention: { daily: "7" }`, /retention.daily: should be a number: remove the quotes/],
  ['a quoted boolean', `${CONFIG}rehearsal: "true"`, /should be true or false: remove the quotes/],
  ['a word for a number', `${CONFIG}retention: { daily: seven }`, /should be a number \(it says/],
  [
    'two ids in one entry',
    CONFIG.replace('canton,', `canton, muteCounterparties: ['${ID},${ID}'],`),
    /write the full id/,
  ],
  ['both fences', `\`\`\`yaml\n${CONFIG}\`\`\`\n`, new RegExp(`2 problems:\n.*:1:1 ${FENCE}\n.*:8:1 ${FENCE}$`)],
  [
    'a closing fence with CRLF',
    `${CONFIG}\`\`\`\n`.replaceAll('\n', '\r\n'),
    new RegExp(`1 problem:\n.*:7:1 ${FENCE}$`),
  ],
])('the error for a config with %s names the cause', (_, text, message) => {
  expect(() => parseConfig('ledgerhold.yaml', text)).toThrow(message);
});
