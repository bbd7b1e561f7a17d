import type { Vault } from '#core/vault.ts';
import type { Installations } from '../shared/advice/splice-page.ts';
import type { Discovery, DiscoveryContext, DiscoveryRequest } from './discover/discovery.ts';

declare module '../shared/ledger-table.ts' {
  interface LedgerHooks {
    readonly setup: SetupLedger;
  }
}

/** What a ledger adds to `init`. */
export interface SetupLedger {
  /** Describes the nodes at the addresses. Resolves to undefined, without any request, if they are another ledger's. */
  discover?(ctx: DiscoveryContext, request: DiscoveryRequest, addresses: Addresses): Promise<Discovery | undefined>;
  /** For a ledger whose node is found by its folder. Such a folder is never offered to `discover`. */
  readonly nodeFolder?: NodeFolderKind;
  /** Reads from the backups what the recovery page says about installing the nodes again. Skips other ledgers' nodes. */
  readInstallations?(
    vault: Vault,
    nodes: readonly { readonly name: string; readonly protocol: string }[],
  ): Promise<Installations>;
}

/** The arguments of `init`, without quotes and duplicates. */
export interface Addresses {
  /** An absolute path. */
  readonly folder: string | undefined;
  /** All others. They may have passwords, so never print them. */
  readonly urls: readonly string[];
}

export interface NodeFolderKind {
  readonly protocol: string;
  /** The ledger's name in messages. */
  readonly title: string;
  /** A usual place of the folder. */
  readonly example: string;
  /** The name of a file that only such a folder has. */
  readonly mark: string;
  /** Whether the address of the node's RPC may follow the folder. */
  readonly takesUrl: boolean;
  discover(ctx: DiscoveryContext, folder: string, url: string | undefined): Promise<Discovery>;
}
