import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatRecoveryPreview, formatStepEvent } from '#cli/render/restore/run.ts';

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

test('a conditional step shows its procedure, and when it applies', () => {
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
  const print = (isConditional: boolean) => formatStepEvent({ ...event, isConditional }, createAdviceRenderer()).join();

  expect(print(true)).toMatch(/If none were added.*each DAR/);
  expect(print(false)).toMatch(/^(?!.*If none were added).*each DAR/);
});
