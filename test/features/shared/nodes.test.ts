import { readFileSync } from 'node:fs';
import { describe, expect, test } from '@jest/globals';
import { ConfigInvalid, parseConfig } from '#config/parse.ts';
import { SecretMissing } from '#config/secrets.ts';
import {
  assertLocalCaptureSupported,
  describeRdsSnapshotCall,
  listSnapshotSources,
} from '#features/backup/snapshot-sources.ts';
import {
  type LoadedConfig,
  NotSupportedYet,
  requireNamedOrOnlyNode,
  selectNamedOrEnabledNodes,
  UnknownNode,
} from '#features/shared/config.ts';
import { buildBackupRunInput, parseSlot, prepareSetNode } from '#features/shared/nodes.ts';
import { parseConnection } from '#io/postgres/connection.ts';

const example = (name: string) =>
  readFileSync(new URL(`../../../examples/${name}/ledgerhold.yaml`, import.meta.url), 'utf8');

function loaded(text: string, env: Record<string, string> = {}): LoadedConfig {
  const nothing = () => Promise.reject(new Error('not expected'));
  const secrets = { env, readFile: nothing, secretsManager: nothing };
  return {
    configFile: 'c.yaml',
    configText: text,
    config: parseConfig('c.yaml', text),
    path: (path) => `/etc/${path}`,
    secrets,
  };
}

const synchronizer = example('canton-synchronizer').replace(/PUT_YOUR_(\w+)_VARIABLE_HERE/g, '$1_DB_URL');
const urls = {
  PARTICIPANT_DB_URL: 'postgres://p:pw@db.internal/participant',
  MEDIATOR_DB_URL: 'postgres://m:pw@db.internal:5432/mediator',
  SEQUENCER_DB_URL: 'postgres://s:pw@db.internal/sequencer',
};
const prepare = (env: Record<string, string>, text = synchronizer) => {
  const context = loaded(text, env);
  return prepareSetNode(context, requireNamedOrOnlyNode(context.config, undefined));
};

describe('prepareSetNode', () => {
  test('loading a node’s config resolves URLs and paths, and puts its databases in backup order', async () => {
    const { plan, databases } = await prepare(urls);
    expect(plan.waves).toEqual([['participant', 'mediator'], ['sequencer']]);
    expect(databases.get('sequencer')).toEqual({ url: urls.SEQUENCER_DB_URL, sslRootCert: '/etc/./db-ca.pem' });
  });

  test.each(['postgres://s@db.internal/sequencer', 'postgres://s:old/one@db.internal/sequencer'])(
    'a password with any special characters can be inserted into the database URL %s',
    async (url) => {
      const password = 'p$&$1@:/?#%41 ü';
      const text = synchronizer.replace('url: { env: SEQUENCER_DB_URL }', '$&, password: { env: PASSWORD }');
      const { databases } = await prepare({ ...urls, SEQUENCER_DB_URL: url, PASSWORD: password }, text);
      expect(parseConnection(databases.get('sequencer') ?? { url })).toMatchObject({
        user: 's',
        host: 'db.internal',
        password,
      });
    },
  );

  test('a missing environment variable is reported by name', async () => {
    const { MEDIATOR_DB_URL: _, ...rest } = urls;
    await expect(prepare(rest)).rejects.toThrow(SecretMissing);
    await expect(prepare(rest)).rejects.toThrow('MEDIATOR_DB_URL');
  });

  test('a config is refused if two of its URLs point to the same database', async () => {
    const env = { ...urls, SEQUENCER_DB_URL: 'postgres://other:secret-pw@db.internal:5432/mediator?sslmode=require' };
    const failure = await prepare(env).catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(ConfigInvalid);
    const { message, cause, problems } = failure as ConfigInvalid;
    expect(problems[0]).toMatchObject({ path: 'nodes[0].components.sequencer', column: 7 });
    expect(cause).toMatchObject({ name: 'SharedSource' });
    expect(message).not.toContain('secret-pw');
  });

  test('databases with the same URL count as different if reached through different `docker exec` commands', async () => {
    const text = synchronizer
      .replace('url: { env: MEDIATOR_DB_URL }', 'url: postgres://u@localhost/node, via: docker exec -i one')
      .replace('url: { env: SEQUENCER_DB_URL }', 'url: postgres://u@localhost/node, via: docker exec -i two');
    await expect(prepare(urls, text)).resolves.toBeDefined();
  });

  test.each([
    [
      'a chain',
      `network: n
vault: { folder: ./v }
encryption: none
signing: { keyFile: k }
nodes: [{ name: c, protocol: ethereum, client: geth, monitor: { rpc: http://10.0.0.1:1 }, validators: [{ name: a, rpc: http://10.0.0.2:1 }] }]
`,
    ],
  ])('preparing a database backup for %s is refused as not supported', async (_what, text) => {
    await expect(prepare(urls, text)).rejects.toThrow(NotSupportedYet);
  });

  test('a config with an RDS database is valid, but a backup of it run outside AWS is refused', async () => {
    const mediator = 'postgres: { url: { env: MEDIATOR_DB_URL }, sslRootCert: ./db-ca.pem }';
    const prepared = await prepare(urls, synchronizer.replace(mediator, 'rdsCluster: my-db'));
    expect(prepared.databases.has('mediator')).toBe(false);
    expect(listSnapshotSources(prepared.node).map(describeRdsSnapshotCall)).toEqual([
      'rds:CreateDBClusterSnapshot of my-db',
    ]);
    expect(() => assertLocalCaptureSupported(prepared)).toThrow(NotSupportedYet);
    expect(() =>
      assertLocalCaptureSupported({ ...prepared, node: { ...prepared.node, components: {} } }),
    ).not.toThrow();
  });

  test('a locally run backup can snapshot RDS if the config says how to stop the node', async () => {
    const mediator = 'postgres: { url: { env: MEDIATOR_DB_URL }, sslRootCert: ./db-ca.pem }';
    const text = synchronizer
      .replace(mediator, 'rdsCluster: my-db, positions: { url: { env: MEDIATOR_DB_URL } }')
      .replace('    components:', '    quiesce: { stop: stop-all, start: start-all }\n    components:');
    const prepared = await prepare(urls, text);
    expect(() => assertLocalCaptureSupported(prepared)).not.toThrow();
    expect(() => assertLocalCaptureSupported(prepared, true)).toThrow(NotSupportedYet);
  });

  test('the input that starts a backup contains no database password', async () => {
    const context = loaded(synchronizer, urls);
    const run = buildBackupRunInput(context, await prepare(urls), parseSlot('manual-1', 'UTC'), 'manual');
    expect(JSON.stringify(run)).not.toContain('pw');
    expect(run).toMatchObject({ network: 'my-synchronizer', pollSeconds: 0, maxSpreadSeconds: 21_600 });
  });
});

describe('the name of a run', () => {
  test.each([
    ['2026-11-21T10:00:00+01:00', '2026-11-21T09:00:00Z'],
    ['2026-11-21T09:00:00.250Z', '2026-11-21T09:00:00Z'],
    ['2026-11-21T09:00Z', '2026-11-21T09:00:00Z'],
    ['2026-11-21T09:00', '2026-11-21T08:00:00Z'],
    ['before-upgrade', 'before-upgrade'],
  ])('the backup run name %s is normalized to %s', (text, slot) => expect(parseSlot(text, 'Europe/Zurich')).toBe(slot));

  test.each(['../up', 'a b', '', '2026-11-21T99:00:00Z/'])('"%s" is refused as the name of a backup run', (text) => {
    expect(() => parseSlot(text, 'UTC')).toThrow('slot');
  });
});

describe('choosing nodes', () => {
  const two = loaded(
    synchronizer.replace(
      'retention:',
      `${synchronizer.slice(synchronizer.indexOf('  - name'), synchronizer.indexOf('retention:')).replace('synchronizer-1', 'synchronizer-2').replace('protocol', 'enabled: false\n    protocol')}retention:`,
    ),
  ).config;

  test('a command acts on the node that is named, or else on all enabled nodes', () => {
    expect(selectNamedOrEnabledNodes(two, undefined).map(({ name }) => name)).toEqual(['synchronizer-1']);
    expect(selectNamedOrEnabledNodes(two, 'synchronizer-2').map(({ name }) => name)).toEqual(['synchronizer-2']);
  });

  test('a command asks for a node’s name if there are several, and suggests none for a similar name', () => {
    expect(() => requireNamedOrOnlyNode(two, undefined)).toThrow(UnknownNode);
    expect(() => requireNamedOrOnlyNode(two, 'synchronizer-3')).toThrow(
      expect.objectContaining({ remedy: 'Check the name. The config has synchronizer-1, synchronizer-2.' }),
    );
  });
});
