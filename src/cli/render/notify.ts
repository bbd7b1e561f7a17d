import type { ReceiverTest } from '../../features/serve/notifications/send-test.ts';
import { formatTable } from '../../features/shared/format.ts';

export const formatNotifyTest = (tests: readonly ReceiverTest[]): string[] =>
  formatTable(
    tests.flatMap(({ status, receiver, reason, error }) => [
      [
        status,
        receiver,
        error?.message ?? reason ?? 'accepted a test alarm and its all-clear; check that both arrived',
      ],
      ...(error === undefined ? [] : [['', '', `→ ${error.remedy}`]]),
    ]),
  );
