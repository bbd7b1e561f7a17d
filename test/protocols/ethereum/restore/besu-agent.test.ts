import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { importWithAgent, SLOW_IMPORT } from '#protocols/ethereum/restore/besu-agent.ts';

const work = mkdtempSync(join(tmpdir(), 'ledgerhold agent-'));
const jar = join(work, 'ledgerhold-agent.jar');
afterAll(() => rmSync(work, { recursive: true }));

// As Besu 26.2 on Java 25 prints them.
const AGENT = 'ledgerhold: the signature algorithm is set';
const BEGUN = '| main | INFO  | BlocksSubCommand | Import RLP block data from 1 files';
const REFUSED = 'agent library failed Agent_OnLoad: instrument';

async function play(runs: [status: number, ...lines: string[]][], config: object = {}, version = '26.2.0') {
  const genesis = join(work, 'genesis.json');
  writeFileSync(genesis, JSON.stringify({ config }));
  const warnings: string[] = [];
  const options: unknown[] = [];
  const setup = {
    genesis,
    work,
    version,
    environment: { BESU_OPTS: '-Xmx1g' },
    warn: (text: string) => warnings.push(text),
  };
  const end = await importWithAgent(setup, async (environment, onLine) => {
    const [status, ...lines] = runs[options.length] ?? [99];
    options.push(environment['BESU_OPTS']);
    for (const line of lines) onLine?.(line);
    return { status, signal: null, stderr: '' };
  });
  return { status: end.status, warnings, options };
}

test.each([0, 1])('an import with the agent keeps the user’s options, and its status %d is final', async (status) => {
  expect(await play([[status, AGENT, BEGUN]])).toEqual({
    status,
    warnings: [],
    options: [`-Xmx1g '-javaagent:${jar}'`],
  });
});

test('an import that the agent does not reach goes on, with one warning', async () => {
  expect(await play([[0, BEGUN, BEGUN]])).toMatchObject({ status: 0, warnings: [SLOW_IMPORT] });
});

test.each(['26.4.0', '26.10.1'])('Besu %s gets no agent, and no warning', async (version) => {
  expect(await play([[0, BEGUN]], {}, version)).toEqual({ status: 0, warnings: [], options: ['-Xmx1g'] });
});

test('a JVM that refuses the agent is run again without it', async () => {
  expect(
    await play([
      [1, REFUSED],
      [0, BEGUN],
    ]),
  ).toEqual({ status: 0, warnings: [SLOW_IMPORT], options: [expect.any(String), '-Xmx1g'] });
});

test.each([
  [{}, 'secp256k1'],
  [{ ecCurve: 'secp256r1' }, 'secp256r1'],
])('for the config %j, the agent sets the curve %s', async (config, curve) => {
  await play([[0]], config);
  expect(readFileSync(jar, 'latin1').match(/secp256.1/g)).toEqual([curve]);
});

test.each([
  ['22.10.3', false],
  ['23.4.0', true],
])('the agent for Besu %s calls its `setupLogging` only if that is public: %s', async (version, isCalled) => {
  await play([[0]], {}, version);
  expect(readFileSync(jar, 'latin1').includes('setupLogging')).toBe(isCalled);
});
