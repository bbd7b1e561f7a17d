import type { ReceiverTest } from '#features/serve/notifications/send-test.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../command.ts';

export function formatNotifyTest(tests: readonly ReceiverTest[], render: RenderAdvice, isOfStack = false): string[] {
  const listReceivers = (wanted: ReceiverTest['status']) =>
    [...new Set(tests.flatMap(({ status, receiver }) => (status === wanted ? receiver : [])))].join(', ');
  const sent = listReceivers('sent');
  const failed = listReceivers('failed');
  const rows = tests.flatMap(({ status, receiver, reason, error }) => [
    ...(status === 'sent' ? [] : [[status, receiver, error?.message ?? reason ?? '']]),
    ...(error === undefined ? [] : [['', '', `→ ${render(error.remedy)}`]]),
  ]);
  const success = isOfStack
    ? `The watchdog sent a test message to ${sent}. Check that it arrived.`
    : `Sent a test alarm and its all-clear to ${sent}. Check that both arrived.`;
  const failure = isOfStack ? `Not all notifications reach ${failed}.` : `The test alarm did not reach ${failed}.`;
  return [...(failed === '' ? [] : [failure]), ...(sent === '' ? [] : [success]), ...formatTable(rows)];
}
