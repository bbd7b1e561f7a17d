import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { parseDocument } from 'yaml';
import type { StandInImage } from '../../fakes/docker/docker.ts';
import { type CliResult, runCli } from '../cli/cli.ts';
import { pollUntilDefined } from '../processes.ts';

/** The stand-in for Docker needs namespaces. */
export const CAN_RUN_CONTAINERS =
  process.getuid?.() === 0 && spawnSync('unshare', ['--mount', '--net', '--pid', '--fork', 'ip', 'link']).status === 0;

/** A machine without a client, whose node is the Compose service `validator`. Its only Docker is the stand-in. */
export class ComposeMachine {
  readonly folder = mkdtempSync(join(tmpdir(), 'lh-compose-'));
  readonly url: string;
  private readonly env = {
    PATH: `${this.at('docker')}:/usr/bin:/bin`,
    DOCKER_STAND_IN: this.at('docker'),
    DOCKER_COMPOSE: process.env['LEDGERHOLD_DOCKER_COMPOSE'],
  };

  constructor(images: Readonly<Record<string, StandInImage>>, port: number) {
    const script = join(import.meta.dirname, '../../fakes/docker/docker.ts');
    this.write('docker/docker', `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"\n`, 0o755);
    this.defineImages(images);
    this.url = `http://127.0.0.1:${port}`;
  }

  at(path: string): string {
    return join(this.folder, path);
  }

  write(path: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(this.at(path)), { recursive: true });
    writeFileSync(this.at(path), text, { mode });
  }

  defineImages(images: Readonly<Record<string, StandInImage>>): void {
    this.write('docker/images.json', JSON.stringify(images));
  }

  /** `volumes`: for each path in the container, the folder of this machine. */
  defineService(service: object, volumes: Readonly<Record<string, string>>): void {
    const validator = {
      ...service,
      ports: [{ target: 8545, published: new URL(this.url).port }],
      volumes: Object.entries(volumes).map(([target, source]) => ({ type: 'bind', source: this.at(source), target })),
    };
    this.write('compose.yaml', JSON.stringify({ name: 'network', services: { validator } }));
  }

  async compose(verb: 'up' | 'stop'): Promise<void> {
    await promisify(execFile)('docker', ['compose', verb, 'validator'], { cwd: this.folder, env: this.env });
  }

  run(...args: string[]): Promise<CliResult> {
    return runCli([...args, '--json'], { cwd: this.folder, env: this.env });
  }

  /** Undefined if the node does not answer. */
  async ask(method: string, ...params: unknown[]): Promise<unknown> {
    const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
    const headers = { 'content-type': 'application/json', connection: 'close' };
    const response = await fetch(this.url, { method: 'POST', headers, body }).catch(() => undefined);
    return ((await response?.json()) as { result?: unknown } | undefined)?.result;
  }

  async waitForBlock(number: number): Promise<void> {
    await pollUntilDefined(
      async () => (Number(await this.ask('eth_blockNumber')) >= number ? true : undefined),
      `block ${number}`,
      500,
    );
  }

  /** Changes a key of the chain's `restore`, and returns a function that reverts the change. */
  changeRestore(key: readonly string[], value: unknown): () => void {
    const text = readFileSync(this.at('ledgerhold.yaml'), 'utf8');
    const config = parseDocument(text);
    config.setIn(['nodes', 0, 'restore', ...key], value);
    this.write('ledgerhold.yaml', config.toString());

    return () => this.write('ledgerhold.yaml', text);
  }

  /** A person says that no other node has newer blocks. */
  recover(...args: string[]): Promise<CliResult> {
    const done = ['find-survivors', 'align-nodes', 'restart-validators'].flatMap((step) => ['--done', step]);
    return this.run('restore', 'run', '--fenced', '--identity', 'identity.txt', ...done, ...args);
  }

  /** The arguments of each `docker run` of Ledgerhold's that has mounts, since the last call. */
  takeClientRuns(): string[][] {
    const lines = readFileSync(this.at('docker/commands.log'), 'utf8').split('\n').filter(Boolean);
    this.write('docker/commands.log', '');
    return lines
      .map((line): string[] => JSON.parse(line))
      .filter((words) => words.some((word) => word.startsWith('--name=')));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.compose('stop');
    rmSync(this.folder, { recursive: true });
  }
}
