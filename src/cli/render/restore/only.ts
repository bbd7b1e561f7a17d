import { formatBytes } from '#core/text/format-bytes.ts';
import type { ExtractResult } from '#features/restore/kinds/file/extract.ts';

export const formatExtractedComponent = ({
  set,
  component,
  file,
  bytes,
  content,
  unpacked,
  steps,
}: ExtractResult): string[] => [
  `${unpacked ? 'Unpacked' : 'Wrote'} ${component} of ${set} to ${file}: ${formatBytes(bytes)}, ${content}.`,
  ...(steps ?? ['It is no longer encrypted, and may contain private keys: keep it only where its node needs it.']),
];

export const formatPipedComponent = ({ set, component, bytes }: ExtractResult): string =>
  `Read all of ${component} of ${set}: ${formatBytes(bytes)}, not damaged.`;
