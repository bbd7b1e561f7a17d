import { createTamperedFault, type Destination, MemberRefused, MemberUnavailable } from '#core/members/delivery.ts';
import type { MemberFault } from '#core/members/members.ts';
import { KeyTaken, type Vault, VaultUnavailable } from '#core/vault.ts';
import { computeStreamSha256 } from '#io/crypto/digest.ts';

const CANARY = 'canary/store.txt';

export const toMemberError = (error: unknown): unknown =>
  error instanceof VaultUnavailable ? new MemberUnavailable(error.message, error.remedy, { cause: error }) : error;

/** A member's place in any store that can hold a vault. `wasSound`: an earlier check has left its canary there. */
export function createStoreDestination(open: () => Promise<Vault>, url: string, wasSound = false): Destination {
  let opened: Promise<Vault> | undefined;
  const use = <T>(request: (store: Vault) => Promise<T>): Promise<T> =>
    (opened ??= open()).then(request).catch((error: unknown) => Promise.reject(toMemberError(error)));
  async function* stream<T>(request: (store: Vault) => AsyncIterable<T>): AsyncGenerator<T> {
    try {
      yield* await use(async (store) => request(store));
    } catch (error) {
      throw toMemberError(error);
    }
  }
  const read = (key: string) => stream((store) => store.read(key));
  const readSize = async (key: string) => (await use((store) => store.stat(key)))?.size;
  return {
    url,
    async put(item, body, signal) {
      signal.throwIfAborted();
      // An error of our own vault must not be blamed on the member.
      const failed = new AbortController();
      async function* readSource(): AsyncGenerator<Uint8Array> {
        try {
          yield* item.bytes === undefined ? body() : [item.bytes];
        } catch (error) {
          failed.abort(error);
          throw error;
        }
      }
      try {
        await use((store) => store.writeOnce(item.key, readSource(), signal));
        return { outcome: 'written' };
      } catch (error) {
        failed.signal.throwIfAborted();
        if (!(error instanceof KeyTaken)) throw error;
      }
      if ((await computeStreamSha256(read(item.key))) === item.sha256) return { outcome: 'same' };
      throw new MemberRefused(createTamperedFault(url, item.key));
    },
    read: async (key) => ((await readSize(key)) === undefined ? undefined : read(key)),
    readSize,
    list: () => stream((store) => store.list('')),
    mayRead: async () => true,
    check: () => use((store) => findFaults(store, wasSound)),
  };
}

async function findFaults(store: Vault, wasSound: boolean): Promise<MemberFault[]> {
  if (wasSound && (await store.stat(CANARY)) === undefined) {
    const message = `${store.url} was emptied or replaced: Ledgerhold’s test file there is gone`;
    return [
      { name: 'ANOTHER_FOLDER', message, remedy: 'Find out who emptied it. Then run `members add` with --again.' },
    ];
  }
  const text = Buffer.from('Written by Ledgerhold to see that deliveries can go here.\n');
  await store.putOnce(CANARY, text);
  if (!(await store.putOnce(CANARY, text))) return [];
  const message = `${store.url} overwrites existing files, even when asked not to`;
  return [{ name: 'NOT_WRITABLE', message, remedy: 'Use a server that has conditional writes.' }];
}
