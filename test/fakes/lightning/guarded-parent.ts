// A process that is named like lightningd. It starts the plugin, and copies its own input and output to the plugin's.
import { spawn } from 'node:child_process';
import { PLUGIN } from './plugin-process.ts';

process.title = process.env['NAME'] ?? 'lightningd';
// A lightningd that is up has this subdaemon, which ends with its input.
if (process.argv[2] === 'up') spawn('/bin/cat', { argv0: 'lightning_connectd' });
const plugin = spawn('/bin/sh', ['-c', process.env['WRAPPER'] ?? 'exec "$0" "$1"', process.execPath, PLUGIN], {
  stdio: ['pipe', 'pipe', 'inherit'],
  env: { ...process.env, LIGHTNINGD_PLUGIN: '1' },
});
process.stdin.pipe(plugin.stdin);
plugin.stdout.pipe(process.stdout);
// From here on, lightningd would commit without the plugin.
plugin.once('close', () => process.exit(0));
