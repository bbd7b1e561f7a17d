import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';

const RESUMES = { by: 'record-time', table: 'ingestion', column: 'record_time', paymentTtl: '10 minutes' };
const dump = (name: string, more = {}) => ({ postgres: { url: `postgres://db/${name}`, ...more } });

function parse(exchange: object, others: object = { participant: dump('participant') }, more = {}) {
  const components = { exchange: { role: 'app', resumes: RESUMES, ...exchange }, ...others };
  const nodes = [{ name: 'bank', protocol: 'canton', components, ...more }];
  const config = { network: 'acme', vault: { folder: 'v' }, encryption: 'none', signing: { keyFile: 'k.pem' }, nodes };
  return parseConfig('ledgerhold.yaml', JSON.stringify(config)).nodes[0];
}

const volume = { volume: { namespace: 'canton', claim: 'data' } };
const stanza = { pgbackrest: { stanza: 'main', data: '/data' } };

test('an application with its own records may share a server with dumped databases', () => {
  expect(parse(dump('exchange'))).toMatchObject({ components: { exchange: { resumes: { paymentTtl: 600 } } } });
});

test.each([
  ['a volume', dump('exchange', volume), dump('participant', volume)],
  ['a stanza', dump('exchange', stanza), dump('participant', stanza)],
  ['an RDS instance', { rds: 'ledger' }, { rds: 'ledger' }],
])('it may not share %s, which goes back as a whole', (_, exchange, participant) => {
  expect(() => parse(exchange, { participant })).toThrow('Move exchange to its own server');
});

test('it needs one participant, and no place in the deployment', () => {
  const two = { one: { role: 'participant', ...dump('one') }, two: { role: 'participant', ...dump('two') } };
  expect(() => parse(dump('exchange'), two)).toThrow('reads: NAME');
  expect(() => parse({ ...dump('exchange'), reads: 'two' }, two)).not.toThrow();
  expect(() => parse(dump('exchange'), {})).toThrow('has no participant');

  const deployment = { systemd: { units: ['participant', 'exchange.service'] } };
  expect(() => parse(dump('exchange'), undefined, { deployment })).toThrow('at its old offset');
});

test.each([
  [{ role: 'mediator' }, '`role: app`'],
  [{ resumes: { by: 'offset', table: 't', column: 'c' } }, 'need `by: record-time`'],
  [{ resumes: { by: 'record-time', table: 't' } }, 'both `table` and `column`'],
])('%j is refused', (keys, message) => {
  expect(() => parse({ ...dump('exchange'), ...keys })).toThrow(message);
});
