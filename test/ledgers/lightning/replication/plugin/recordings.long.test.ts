import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { createMessageSplitter, parseMessage } from '#ledgers/lightning/replication/plugin/messages.ts';
import { MemoryTarget } from '#test/fakes/lightning/memory-target.ts';
import { startInProcessPlugin, startInProcessWorker } from '#test/fakes/lightning/plugin.ts';
import { describeWithLightningRecordings, readRecordedSessions } from '#test/fakes/lightning/recordings.ts';
import { onlyInLongRun } from '#test/support/seeds.ts';

describeWithLightningRecordings('the plugin, with what a real lightningd sent', () => {
  test.each(['a', 'b', ...onlyInLongRun('c-A'), 'd-B'])(
    '%s: the Lightning plugin answers every request recorded from a real lightningd',
    async (name) => {
      const target = new MemoryTarget();
      if (name === 'b') target.writes.push({ version: 42, statements: [''] });
      const startWorker = () => startInProcessWorker({ open: async () => target, pause: () => turn() });
      for (const requests of readRecordedSessions(name)) {
        // The node was recorded without `check`, so after a kill it sends its last version again.
        const first = requests.find(({ method }) => method === 'db_write')?.params.data_version;
        if (target.writes.at(-1)?.version === first) target.writes.pop();
        const plugin = startInProcessPlugin({ startWorker, pause: () => turn() });
        const cut = createMessageSplitter();
        const answers: unknown[] = [];
        plugin.output.on('data', (chunk: Buffer) => answers.push(...cut(chunk).map((each) => parseMessage(each).id)));
        for (const { raw } of requests) plugin.input.write(`${raw}\n\n`);
        while (answers.length < requests.length) await turn();
        plugin.input.end();
        await plugin.ended;
        expect(answers.sort()).toEqual(requests.map(({ raw }) => parseMessage(Buffer.from(raw)).id).sort());
        expect(target.writes.at(-1)?.statements).toEqual(requests.at(-1)?.params.writes);
      }
    },
  );
});
