import type { Destination } from '#core/members/delivery.ts';
import { limitReadAhead, type RateLimit } from '../transfer/rate-limit.ts';
import type { DeliverPorts } from './deliver.ts';

/**
 * Limits the documents that are sent to a destination, and all that is read back from it. Files are limited at their
 * source, by `limitDeliveredFiles`, because the destination's idle timeout would count a wait in here.
 */
export function limitDestination(destination: Destination, limit: RateLimit): Destination {
  const { read } = destination;

  return {
    ...destination,
    async put(item, body, signal) {
      await limit.take(item.bytes?.length ?? 0, signal);
      return destination.put(item, body, signal);
    },
    ...(read && {
      async read(key, signal) {
        const bytes = await read(key, signal);
        return bytes && limit.limitStream(bytes, signal);
      },
    }),
  };
}

/** Counts a file for each member that gets it, also if the members share its download. */
export function limitDeliveredFiles(
  { vault, readFile, signal }: Pick<DeliverPorts, 'vault' | 'readFile' | 'signal'>,
  limit: RateLimit,
): NonNullable<DeliverPorts['readFile']> {
  return (file) => limit.limitStream(readFile?.(file) ?? limitReadAhead(vault, limit).read(file.key), signal);
}
