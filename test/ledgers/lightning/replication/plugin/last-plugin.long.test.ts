import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';

const MODULE = join(import.meta.dirname, '../../../../../src/ledgers/lightning/replication/plugin/last-plugin.ts');
const CHECK = `console.log((await import('${MODULE}')).createLastPluginCheck()())`;

/** Starts a child under this name, and waits until it has it. */
const startChild = (name: string): string =>
  `(exec -a ${name} sleep 600) >/dev/null & pids+=($!); until grep -qa ^${name} /proc/$!/cmdline; do :; done`;

const CONNECTD = startChild('/usr/libexec/lightning_connectd');
/** A plugin that has ended, and whose child still has its pipe. */
const ORPHAN = 'exec 7< <(sleep 600 & echo $!); wait $!; read -u 7 orphan; pids+=($orphan)';

test.each([
  ['only subdaemons', [CONNECTD], true],
  ['another plugin', [CONNECTD, startChild('peerswap')], false],
  ['the pipe of a plugin that has left a child', [CONNECTD, ORPHAN], false],
  ['no connectd, as a wrapper script has none', [':'], false],
])(
  'the Lightning plugin detects whether it is the last one running, when lightningd has %s',
  (_what, children, isLast) => {
    const script = `${children.join('; ')}; "$0" --input-type=module -e "$1"; for pid in "\${pids[@]}"; do kill $pid; done`;
    const { stdout } = spawnSync('bash', ['-c', script, process.execPath, CHECK], { encoding: 'utf8' });
    expect(stdout.trim()).toBe(String(isLast));
  },
);
