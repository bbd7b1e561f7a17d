// oxlint-disable import/no-default-export -- Jest loads the default export.
import { rmSync } from 'node:fs';

export default function removeRunFolder() {
  rmSync(process.env.LEDGERHOLD_TEST_RUN, { recursive: true, force: true });
}
