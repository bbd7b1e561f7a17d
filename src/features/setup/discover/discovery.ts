import { defineError } from '#core/errors.ts';
import type { Installations } from '../../shared/advice/splice-page.ts';
import type { BaseContext } from '../../shared/context.ts';

/** The addresses lead to no node, or to several that cannot be told apart. */
export const NodeNotFound = defineError('NodeNotFound', 'usage');

export const SECRETS_FOLDER = 'ledgerhold-secrets';

/** Asks the person at the terminal. Resolves to an empty text if they give no answer. */
export type Ask = (question: string, options?: { readonly isSecret: boolean }) => Promise<string>;

export interface DiscoveryContext extends BaseContext {
  /** Undefined without a terminal. */
  readonly ask: Ask | undefined;
  /** Where the config and its keys will be. Default: the working folder. */
  readonly configFolder?: string;
}

export interface DiscoveryRequest {
  /** Of databases, their server, a validator's API or a chain's nodes. They may have passwords, so never print them. */
  readonly addresses: readonly string[];
  readonly protocol?: string;
  readonly via?: string;
  readonly genesis?: string;
  readonly tokenUrl?: string;
  readonly clientId?: string;
  readonly audience?: string;
}

/** What was found at the addresses. Finding it writes nothing. */
export interface Discovery {
  /** For the recovery page. */
  readonly installations?: Installations;
  readonly protocol: string;
  /** A name for the config's `network`. */
  readonly network: string;
  /** The config's `nodes`. */
  readonly nodes: readonly object[];
  /** The texts of the files that `nodes` name, by their path from the config's folder. */
  readonly files: ReadonlyMap<string, string>;
  readonly found: readonly { readonly node: string; readonly title: string; readonly parts: string[] }[];
  /** The major versions of the databases' servers. */
  readonly postgresVersions: readonly number[];
  /** The folders of the node's sockets and files, which the service must see. */
  readonly sockets?: readonly string[];
  /** A chain's node was found, so its key and files can be backed up. Its blocks alone need no encryption. */
  readonly hasNodeFiles?: boolean;
  /** For restore tests, if the system's temporary folder will not do. */
  readonly testFolder?: string | undefined;
  /** Prepares the node once the config is written. Resolves to what a person must do next, line by line. */
  readonly finish?: () => Promise<string[]>;
}

/** Adds a secret to `files`, and returns the config's reference to it. */
export function addSecret(files: Map<string, string>, name: string, secret: string): { file: string } {
  const file = `./${SECRETS_FOLDER}/${name}`;
  files.set(file, `${secret}\n`);
  return { file };
}

/** A valid name for a node or network, made from any text. */
export const toName = (text: string, fallback: string): string =>
  /[a-z][a-z0-9-]{0,22}[a-z0-9]/.exec(text.toLowerCase().replace(/[^a-z0-9]+/g, '-'))?.[0] ?? fallback;
