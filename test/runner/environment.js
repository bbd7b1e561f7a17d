// oxlint-disable import/no-default-export -- Jest loads the default export.
import { appendFileSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';
import vm from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';
import './bundle-once.js';
import './code-cache.js';
import './initdb-once.js';
import './watch-thread-pool.js';

/** If set, each test file adds a line with its CPU seconds to this file. Linux only. */
const CPU_LOG = process.env.LEDGERHOLD_CPU_LOG;

/** Of this process and its ended children: fields 14 to 17 in proc_pid_stat(5), in hundredths of a second. */
function readCpuSeconds() {
  const fieldsAfterName = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1).split(' ');
  return fieldsAfterName.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

/**
 * Jest's Node environment with an ordinary global object. Jest's own global object is a proxy behind V8 interceptors,
 * which slows down every use of `Object`, `Math` or `Buffer`: zod alone takes twice as long there.
 */
export default class PlainGlobalEnvironment extends TestEnvironment {
  #file;
  #cpuAtStart = CPU_LOG ? readCpuSeconds() : 0;

  constructor(config, context) {
    const { createContext } = vm;
    vm.createContext = () => createContext(vm.constants.DONT_CONTEXTIFY);
    try {
      super(config, context);
    } finally {
      vm.createContext = createContext;
    }
    this.#file = relative(config.projectConfig.rootDir, context.testPath);
  }

  async teardown() {
    await super.teardown();
    if (CPU_LOG) appendFileSync(CPU_LOG, `${(readCpuSeconds() - this.#cpuAtStart).toFixed(1)} ${this.#file}\n`);
  }
}
