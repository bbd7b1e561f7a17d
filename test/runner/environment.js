// oxlint-disable import/no-default-export -- Jest loads the default export.
import { appendFileSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';
import vm from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';
import './bundle-once.js';
import './initdb-once.js';
import { needsOwnSandbox } from './isolation.js';
import { switchQuickReads } from './quick-reads.js';
import './watch-thread-pool.js';

/** If set, each test file adds a line with its CPU seconds to this file. Linux only. */
const CPU_LOG = process.env.LEDGERHOLD_CPU_LOG;

// jest.config.js sets it for the workers. The programs that tests start, and whose memory they measure, go without.
delete process.env.GLIBC_TUNABLES;

/** Of this process and its ended children: fields 14 to 17 in proc_pid_stat(5), in hundredths of a second. */
function readCpuSeconds() {
  const fieldsAfterName = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1).split(' ');
  return fieldsAfterName.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

/**
 * Jest's Node environment with an ordinary global object. Jest's own global object is a proxy behind V8 interceptors,
 * which slows down every use of `Object`, `Math` or `Buffer`: zod alone takes twice as long there.
 */
class Sandbox extends TestEnvironment {
  #file;
  #cpuAtStart;

  constructor(config, context) {
    const { createContext } = vm;
    vm.createContext = () => createContext(vm.constants.DONT_CONTEXTIFY);
    try {
      super(config, context);
    } finally {
      vm.createContext = createContext;
    }
  }

  startFile(projectConfig, testPath) {
    this.#file = relative(projectConfig.rootDir, testPath);
    this.#cpuAtStart = CPU_LOG ? readCpuSeconds() : 0;
    Object.assign(this.global, projectConfig.globals);
    // The others keep the real order in which the threads answer, as the built program does.
    switchQuickReads(['unit', 'smoke', 'integration'].includes(projectConfig.displayName.name));
    return this;
  }

  async teardown() {
    await this.cleanUp();
    if (CPU_LOG) appendFileSync(CPU_LOG, `${(readCpuSeconds() - this.#cpuAtStart).toFixed(1)} ${this.#file}\n`);
  }

  cleanUp() {
    return super.teardown();
  }
}

/** The sandbox that the files of this worker use, one after the other. */
let shared;

/** The global symbols in which Jest keeps the tests, hooks and settings of a file. */
const FILE_STATE = /^(JEST_STATE_SYMBOL|EVENT_HANDLERS|TEST_TIMEOUT_SYMBOL|RETRY_\w+)$/;

/** Outlasts a test file, with the modules that runtime.js keeps. Each file gets `process` as the first one did. */
class SharedSandbox extends Sandbox {
  isShared = true;
  #processAtStart;

  startFile(projectConfig, testPath) {
    this.#processAtStart = Object.getOwnPropertyDescriptors(this.global.process);
    return super.startFile(projectConfig, testPath);
  }

  /** A test that failed may have left anything behind. */
  handleTestEvent({ name }) {
    if (name === 'test_fn_failure' || name === 'hook_failure' || name === 'error') shared = undefined;
  }

  cleanUp() {
    const { global } = this;
    for (const symbol of Object.getOwnPropertySymbols(global)) {
      if (FILE_STATE.test(symbol.description)) delete global[symbol];
    }
    global[Symbol.for('$$jest-matchers-object')]?.customEqualityTesters.splice(0);
    Object.defineProperties(global.process, this.#processAtStart);
    global.process.removeAllListeners();
    for (const name of Object.keys(global.process.env)) delete global.process.env[name];
    Object.assign(global.process.env, process.env);
  }
}

/** Jest calls this with `new` for each test file. */
export default function selectSandbox(config, context) {
  const { projectConfig, globalConfig } = config;
  const { testPath } = context;
  // Kept modules would miss an edit, and be missing from the coverage of later files.
  const isSharingOff = globalConfig.watch || globalConfig.watchAll || globalConfig.collectCoverage;
  if (isSharingOff || needsOwnSandbox(testPath)) return new Sandbox(config, context).startFile(projectConfig, testPath);
  shared ??= new SharedSandbox(config, context);
  return shared.startFile(projectConfig, testPath);
}
