import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

interface Unit extends Partial<Record<'start' | 'stop', () => Promise<void>>> {
  /** False between a crash and the restart. */
  isRunning?(): boolean;
}

/** Writes a `systemctl` into `bin` whose units run in this process. All are stopped at first. */
export async function startFakeSystemd(
  bin: string,
  units: Readonly<Record<string, Unit>>,
): Promise<AsyncDisposable & { readonly changes: readonly string[]; run(command: string): Promise<string> }> {
  const active = new Set<string>();
  const changes: string[] = [];
  const getState = (name: string | undefined) =>
    name === undefined ? 'inactive' : units[name]?.isRunning?.() === false ? 'activating' : 'active';
  async function answer(command: string): Promise<string> {
    const [verb, ...names] = command.split(' ').filter((word) => !word.startsWith('--'));
    if (verb === 'show') return `ActiveState=${getState(names.find((name) => active.has(name)))}\n`;
    if (verb !== 'start' && verb !== 'stop') throw new Error(`no command ${command}`);
    for (const name of names.filter((each) => active.has(each) === (verb === 'stop'))) {
      await units[name]?.[verb]?.();
      if (verb === 'start') active.add(name);
      else active.delete(name);
      changes.push(`${verb} ${name}`);
    }
    return '';
  }
  const server = createServer((request, response) => {
    text(request)
      .then(answer)
      .then(
        (output) => response.end(output),
        (error: unknown) => response.writeHead(500).end(String(error)),
      );
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await mkdir(bin, { recursive: true });
  const script = `#!/bin/sh\nexec curl -sS --fail-with-body --noproxy '*' --data-raw "$*" ${url}\n`;
  await writeFile(join(bin, 'systemctl'), script, { mode: 0o755 });
  return { changes, run: answer, [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
}
