import { expect, test } from '@jest/globals';
import type { Client } from '#protocols/ethereum/clients.ts';
import { parseConfigFile } from '#protocols/ethereum/restore/config-entries.ts';
import {
  replaceConfigFile,
  selectImportConfig,
  selectImportOptions,
} from '#protocols/ethereum/restore/import-options.ts';
import { findOptionUse } from '#protocols/ethereum/restore/known-options.ts';
import { listReferencedFiles } from '#protocols/ethereum/restore/referenced-files.ts';

const toOptions = (commandLine: string, environment = {}) => ({ args: commandLine.split(' '), environment });

test.each<[Client, string, string]>([
  ['geth', '--cache 64 --datadir.ancient /old --future=/x', '--nodekey /key --mine --datadir=/live'],
  ['besu', '--plugins=A --future /x', '--static-nodes-file=/gone --data-path=/live --logging-format ECS'],
])('an import by %s keeps folders and unknown options, and not those of a running node', (client, kept, omitted) => {
  expect(selectImportOptions(client, toOptions(`${omitted} ${kept}`)).args.join(' ')).toBe(kept);
});

test('variables are filtered like options, and those of the installation stay', () => {
  const kept = { PATH: '/bin', BESU_HOME: '/opt/besu', BESU_FUTURE: '1' };
  const omitted = { BESU_STATIC_NODES_FILE: '/gone', LOG4J_CONFIGURATION_FILE: '/gone' };
  const given = { ...kept, ...omitted, BESU_OPTS: '-Xmx1g -javaagent:/gone.jar -Dfuture="a b"' };

  expect(selectImportOptions('besu', toOptions('', given)).environment).toEqual({
    ...kept,
    BESU_OPTS: '-Xmx1g -Dfuture="a b"',
  });
});

test('a config file is copied only if something must be left out of it', () => {
  const kept = 'data-storage-format="FOREST"\nfuture=[1]\n';
  const copy = selectImportConfig('besu', `${kept}permissions-nodes-config-file="/gone"\n`);

  expect(parseConfigFile(copy ?? '')).toEqual(parseConfigFile(kept));
  expect([selectImportConfig('besu', kept), selectImportConfig('besu', 'not TOML')]).toEqual([undefined, undefined]);
});

test('the copy replaces the config file in the arguments and in the environment', () => {
  expect(replaceConfigFile('besu', toOptions('--config-file /a @more', { BESU_CONFIG_FILE: '/a' }), '/b')).toEqual(
    toOptions('--config-file=/b @more'),
  );
});

test.each(['plugins', 'logging-format', 'xeth-capability-max', 'xbal-state-root-enabled', 'max-blobs-per-block'])(
  'Besu’s option %s is known',
  (name) => expect(findOptionUse('besu', name)).toBeDefined(),
);

test.each<[Client, string, string, string[]]>([
  ['besu', '--static-nodes-file=/a --genesis-file=/g', 'static-nodes-file="/b"\nengine-jwt-secret="/c"', ['/a', '/c']],
  ['besu', '--permissions-nodes-config-file-enabled', '', ['permissions_config.toml']],
  ['besu', '--permissions-nodes-config-file-enabled=false @/more', 'permissions-nodes-config-file="/a"', ['/more']],
  ['geth', '--password /a --log.file /log', '[Node]\nKeyStoreDir = "/b"', ['/b', '/a']],
  ['geth', '--password /a', '', ['/a', 'keystore']],
  ['quorum', '--unlock 0', '', ['keystore']],
  ['geth', '--nodekey /a', '', ['/a']],
])('%s with %s names the files that it reads', (client, commandLine, config, paths) => {
  expect(listReferencedFiles(client, toOptions(commandLine), config).map(({ path }) => path)).toEqual(paths);
});
