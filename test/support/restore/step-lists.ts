import { readFile } from 'node:fs/promises';
import { expect } from '@jest/globals';
import * as z from 'zod';
import type { CliResult } from '../cli/cli.ts';

const Steps = z.object({ steps: z.array(z.object({ id: z.string(), title: z.string() })) });

/** Writes a plan to `PATH.json`. Its text, its runbook and `restore check` must have the same steps. Resolves to their ids. */
export async function expectSameSteps(run: (...args: string[]) => Promise<CliResult>, path: string): Promise<string[]> {
  const { stdout } = await run('restore', 'plan', '--runbook', '--out', `${path}.json`);
  const checked = (await run('restore', 'check', `${path}.json`, '--json')).json();
  expect(checked).toMatchObject({ code: 'NOT_COMPARED' });
  const { steps } = Steps.parse(checked);
  for (const text of [stdout, await readFile(`${path}.md`, 'utf8')])
    expect(text.match(/^[# ]*\d+\. .*/gm)).toEqual(steps.map(({ title }) => expect.stringContaining(title)));
  return steps.map(({ id }) => id);
}
