import { expect, test } from '@jest/globals';
import { buildDockerRun, placeOwnPaths, toContainerWord } from '#protocols/ethereum/restore/docker-run.ts';
import { formatForNode, NODE_DATADIR } from '#protocols/ethereum/restore/node-command.ts';

test('a folder is mounted once, and only whole names are rewritten', () => {
  const own = placeOwnPaths(['/srv/data', '/srv/data/temp'], ['/srv/data/temp/g.json', '/srv/g.json']);

  expect(own).toEqual([
    { source: '/srv/data', target: '/ledgerhold/0/data', isWritable: true },
    { source: '/srv/g.json', target: '/ledgerhold/1/g.json', isWritable: false },
  ]);
  expect(['--from=/srv/data/temp/a', '/srv/g.json', '/srv/data-2'].map((word) => toContainerWord(own, word))).toEqual([
    '--from=/ledgerhold/0/data/temp/a',
    '/ledgerhold/1/g.json',
    '/srv/data-2',
  ]);
});

test('a port is published on the loopback address, and a path may have a comma', () => {
  const mounts = [{ source: '/a,b', target: '/c', isWritable: false }];

  expect(buildDockerRun({ image: 'besu:1', port: 4000, mounts }, ['besu', '-V']).slice(-5)).toEqual([
    '--entrypoint=besu',
    '--publish=127.0.0.1:4000:4000',
    '--mount=type=bind,"source=/a,b",target=/c,readonly',
    'besu:1',
    '-V',
  ]);
});

test('a printed command runs the image as the owner of the directory', () => {
  const argv = ['geth', '--datadir', NODE_DATADIR, 'import', '/saved.rlp'];
  const line = formatForNode({ container: { image: 'geth:1' } }, argv, ['/saved.rlp']);

  expect(line).toContain(` --user="$(stat -c %u:%g "\${NODE:?}")" `);
  expect(line).toContain(`source="$(realpath "\${NODE:?}")",target=/ledgerhold/0/data`);
  expect(line).toMatch(/ geth:1 --datadir \/ledgerhold\/0\/data import \/ledgerhold\/1\/saved.rlp$/);
});

test('a printed command lets Docker create the mount point of an inner mount, and SELinux let it open the files', () => {
  const mounts = { '/data': '/srv/data', '/data/keystore': '/srv/accounts' };
  const line = formatForNode({ container: { image: 'geth:1', mounts } }, ['geth', 'version'], []);

  expect(line).toContain('target=/data ');
  expect(line).toContain('target=/data/keystore,readonly');
  expect(line).toContain('--security-opt=label=disable');
});
