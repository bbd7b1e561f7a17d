import { describe, expect, test } from '@jest/globals';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { describeSynchronizerChange, fetchScanFacts } from '#protocols/canton/splice/scan.ts';
import { serve } from '#test/support/loopback.ts';

const domain = (domainId: string, ...sequencers: [migrationId: number, synchronizerSerial?: number][]) => ({
  domainId,
  sequencers: sequencers.map(([migrationId, synchronizerSerial]) => ({
    migrationId,
    id: 'SEQ::x',
    url: 'https://sequencer.example',
    svName: 'sv',
    ...(synchronizerSerial === undefined ? {} : { synchronizerSerial }),
  })),
});

/** Facts from a Scan that answers `serial` and `listed`; text is sent as it is, undefined gives 404. */
async function factsFrom(serial: unknown, listed: unknown) {
  await using server = await serve((request, response) => {
    const answer = request.url === '/api/scan/v0/active-synchronizer-serial' ? serial : listed;
    if (answer === undefined) response.writeHead(404).end();
    else response.end(typeof answer === 'string' ? answer : JSON.stringify(answer));
  });
  return await fetchScanFacts(`${server.origin}/`, createGuardedHttp(createOriginAllowlist([server.origin])));
}

const global = 'global-domain::1220ab';

describe('fetchScanFacts', () => {
  test('the active Splice network’s id and version are read from Splice’s Scan API', async () => {
    const domainSequencers = [domain('old::1220cd', [3, 0]), domain(global, [4, 1], [4, 1], [3, 0])];
    const facts = await factsFrom({ serial: 1 }, { domainSequencers });
    expect(facts).toEqual({ serial: '1', logicalSynchronizer: global, migrationId: '4' });
  });

  test('a Splice network’s version number is read as 0, not as missing, if its public API returns 0', async () => {
    const domainSequencers = [domain(global, [4, 0]), domain('next::1220ef', [5, 1])];
    expect(await factsFrom({ serial: 0 }, { domainSequencers })).toEqual({
      serial: '0',
      logicalSynchronizer: global,
      migrationId: '4',
    });
  });

  test('a Splice network is identified by its serial number if its Scan API gives no migration id', async () => {
    const domainSequencers = [domain(global, [-1, 2], [-1, 2], [-1, 1])];
    expect(await factsFrom({ serial: 2 }, { domainSequencers })).toEqual({
      serial: '2',
      logicalSynchronizer: global,
      migrationId: 'none: the serial counts',
    });
  });

  test('with an older Splice Scan API, the network’s id is known only if the API lists exactly one network', async () => {
    const one = await factsFrom(undefined, { domainSequencers: [domain(global, [4], [4])] });
    expect(one).toEqual({ serial: 'unavailable: Scan answered 404', logicalSynchronizer: global, migrationId: '4' });
    const two = await factsFrom(undefined, { domainSequencers: [domain(global, [4]), domain('b::1', [5])] });
    expect(two).toMatchObject({
      logicalSynchronizer: 'unavailable: Scan has 2',
      migrationId: 'unavailable: Scan has 2',
    });
  });

  test.each([
    ['plain text', 'hello'],
    ['unexpected JSON', { domains: [] }],
    ['null', 'null'],
  ])('the active network is unknown if the response of Splice’s Scan API is malformed (%s)', async (_, answer) => {
    const form = 'unavailable: the answer of Scan has an unknown form';
    expect(await factsFrom(answer, answer)).toEqual({ serial: form, logicalSynchronizer: form, migrationId: form });
  });

  test('Splice’s Scan API is reported as unavailable, with the error’s name, if it cannot be reached', async () => {
    const facts = await fetchScanFacts('https://scan.example', createGuardedHttp(createOriginAllowlist([])));
    const away = 'unavailable: OriginNotAllowed';
    expect(facts).toEqual({ serial: away, logicalSynchronizer: away, migrationId: away });
  });

  test('an aborted request to Splice’s Scan API rejects with the abort reason', async () => {
    const reason = new Error('stopped');
    const http = createGuardedHttp(createOriginAllowlist(['https://scan.example']));
    await expect(fetchScanFacts('https://scan.example', http, AbortSignal.abort(reason))).rejects.toBe(reason);
  });
});

describe('describeSynchronizerChange', () => {
  const now = { serial: '2', logicalSynchronizer: global, migrationId: 'none: the serial counts' };
  const set = (serial: string, synchronizer = global) => ({
    'identities.serial': serial,
    'identities.logicalSynchronizer': synchronizer,
    'participant.server': '15.18',
  });

  test('a Splice network upgrade since the backup is reported with the old and new version numbers', () => {
    expect(describeSynchronizerChange(set('1'), now)).toContain('serial 1, now 2');
    expect(describeSynchronizerChange(set('2'), now)).toBeUndefined();
  });

  test('a validator’s move to a different Splice network is reported', () => {
    expect(describeSynchronizerChange(set('2', 'other::1220cd'), now)).toContain('another network');
  });

  test.each([
    ['the backup has no synchronizer serial', {}, now],
    ['Scan was unavailable during the backup', set('unavailable: Scan answered 503'), now],
    ['Scan does not answer', set('1'), { ...now, serial: 'unavailable: HostUnreachable' }],
  ])('no Splice network upgrade is reported if %s', (_, facts, scan) => {
    expect(describeSynchronizerChange(facts, scan)).toBeUndefined();
  });
});
