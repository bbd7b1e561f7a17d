import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { runCli } from '#test/support/cli/cli.ts';
import { startAwsFixture } from '#test/support/cli/on-aws.ts';

let on: Awaited<ReturnType<typeof startAwsFixture>>;
beforeEach(async () => {
  on = await startAwsFixture();
});
afterEach(() => on[Symbol.asyncDispose]());

async function planned() {
  const { json } = await runCli(['plan', '--json'], { cwd: on.cwd });
  const { encrypted, nodes } = json() as { encrypted: string; nodes: { warnings: string[] }[] };
  return {
    encrypted,
    warnings: nodes.flatMap(({ warnings }) => warnings).filter((text) => text.includes('encryption')),
  };
}

test('`plan` warns about `encryption: none` for local backups, but not for AWS, which encrypts anyway', async () => {
  expect(await planned()).toEqual({ encrypted: 'by the key of the deployed stack', warnings: [] });
  const file = join(on.cwd, 'ledgerhold.yaml');
  await writeFile(
    file,
    (await readFile(file, 'utf8')).replace('{ rds: app-db,', "{ postgres: { url: 'postgres://backup@db/p' },"),
  );
  expect(await planned()).toEqual({
    encrypted: 'NO: encryption: none',
    warnings: [expect.stringMatching(/^encryption: none: every reader/)],
  });
});
