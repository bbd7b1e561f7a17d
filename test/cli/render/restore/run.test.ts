import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '../../../../src/cli/render/advice.ts';
import { formatRecoveryPreview, formatStepEvent } from '../../../../src/cli/render/restore/run.ts';

test('the preview of a run prints each line of a command on its own', () => {
  const directions = [{ run: 'cd /srv/node\n./stop.sh\n', why: 'stop it' }];
  const steps = [{ id: 'stop', title: 'Stop', action: 'commands', directions }] as const;
  const lines = formatRecoveryPreview(
    { nodes: [], summary: [], facts: [], loses: [], after: [], steps },
    false,
    createAdviceRenderer(),
  );
  expect(lines.slice(2)).toEqual(['       cd /srv/node', '       ./stop.sh', '']);
});

test('a question shows its procedure only with --verbose', () => {
  const directions = [{ run: '# upload each DAR', why: '' }];
  const step = {
    id: 'additions-bank',
    title: 'Upload any DARs that were added to bank',
    by: 'person',
    directions,
  } as const;
  const event = {
    type: 'waiting',
    step,
    number: 1,
    of: 2,
    isFirst: true,
    isConditional: true,
    detail: undefined,
  } as const;
  expect(formatStepEvent({ ...event, isConditional: false }, false, createAdviceRenderer()).join()).toContain(
    'each DAR',
  );
  expect(formatStepEvent(event, false, createAdviceRenderer()).join()).toMatch(/^(?!.*each DAR).*--verbose/);
  expect(formatStepEvent(event, true, createAdviceRenderer()).join()).toContain('each DAR');
});
