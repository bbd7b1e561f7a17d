import { expect, test } from '@jest/globals';
import { formatRecoveryPreview } from '../../../../src/cli/render/restore/run.ts';

test('the preview of a run prints each line of a command on its own', () => {
  const directions = [{ run: 'cd /srv/node\n./stop.sh\n', why: 'stop it' }];
  const steps = [{ id: 'stop', title: 'Stop', action: 'commands', directions }] as const;
  const lines = formatRecoveryPreview({ nodes: [], summary: [], facts: [], loses: [], after: [], steps }, false);
  expect(lines.slice(2)).toEqual(['       cd /srv/node', '       ./stop.sh', '']);
});
