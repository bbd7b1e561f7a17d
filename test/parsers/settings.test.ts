import * as z from 'zod';
import { parseConfig } from '#config/parse.ts';
import { describeJsonError } from '#core/parsing/json.ts';
import { decodeText } from '#core/text/decode-text.ts';
import { parseUserTime } from '#core/time/parse-time.ts';
import { parseVaultLocation } from '#features/shared/vaults.ts';
import { splitPublicKeys } from '#io/crypto/signatures.ts';
import { parseCanonicalDocument } from '#vault/logs/documents.ts';
import { testTextWithDamage, testWithDamage } from '../support/damage.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

const CONFIG = `network: acme # ours
vault: { s3: { bucket: acme-vault, prefix: acme, region: eu-west-1 } }
encryption: none
signing: { keyFile: "./signing-key.pem" }
timeZone: Europe/Zurich
retention: { keepLast: 9 }
nodes:
  - name: bank
    protocol: canton
    every: 4 hours
    components:
      participant: &first { postgres: { url: 'postgres://me@db:5432/participant' } }
`;
const DOCUMENT = '{"format":"ledgerhold/toy/1","list":[1,2.5,null],"text":"ü\\n"}';
const Toy = z.object({ format: z.literal('ledgerhold/toy/1') });

testTextWithDamage('a config', CONFIG, (text) => parseConfig('ledgerhold.yaml', text));
testWithDamage(
  'a document of the vault',
  () => DOCUMENT,
  (bytes) => parseCanonicalDocument('toy.json', bytes, Toy),
);
testTextWithDamage('JSON for an error message', DOCUMENT, describeJsonError);

testWithDamage('a text file in UTF-16', () => Buffer.from('\ufeffa: ü\r\n', 'utf16le'), decodeText);
testTextWithDamage('a file of public keys', generateKeys().publicKey + generateKeys().publicKey, splitPublicKeys);

for (const address of ['s3://b/a%20b?asOf=2026-11-21T08:00:00Z', 'gs://b/%C3%BC', 'azure://a/c/%25', 'file:///a%20b'])
  testTextWithDamage(`the address ${address}`, address, (text) => parseVaultLocation(text, '/'));

for (const time of ['2026-10-25 02:30:59.123', '2026-11-21T08:00:00+05:45'])
  testTextWithDamage(`the time ${time}`, time, (text) => parseUserTime(text, 'Europe/Zurich'));
