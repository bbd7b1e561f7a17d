import { join } from 'node:path';
import { type AppSettings, type Database, formatParticipant, formatValidatorApp, VALIDATOR_URL } from './config.ts';
import { createDaemon, type Daemon, type Programs } from './daemon.ts';

/** The two processes of a validator. The test stops and starts them, as ECS would. */
export class Validator implements AsyncDisposable {
  /** A change applies at the app's next start. */
  settings: AppSettings;
  readonly #databases: Readonly<Record<'participant' | 'app', Database>>;
  readonly #participant: Daemon;
  readonly #app: Daemon;

  constructor(
    programs: Programs,
    folder: string,
    databases: Readonly<Record<'participant' | 'app', Database>>,
    settings: AppSettings,
  ) {
    this.settings = settings;
    this.#databases = databases;
    this.#participant = createDaemon(programs.canton, join(folder, 'participant'));
    this.#app = createDaemon(programs.splice, join(folder, 'app'));
  }

  /** Does not wait. */
  startParticipant(): Promise<void> {
    return this.#participant.start(formatParticipant(this.#databases.participant));
  }

  /** Starts whatever does not run, and waits until the app is ready. */
  async start(): Promise<void> {
    await this.startParticipant();
    await this.#app.start(formatValidatorApp(this.#databases.app, this.settings));
    await this.#app.waitUntilReady(`${VALIDATOR_URL}/readyz`);
  }

  async restartApp(changes: Partial<AppSettings>): Promise<void> {
    await this.#app.kill();
    this.settings = { ...this.settings, ...changes };
    await this.start();
  }

  async kill(): Promise<void> {
    await Promise.all([this.#app.kill(), this.#participant.kill()]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
