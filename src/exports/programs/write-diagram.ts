/** Compatibility entry point: `node/write-diagram.ts`, with the old name of `buildDiagram`. */
export {
  /** @deprecated Use `buildDiagram`. */
  buildDiagram as diagramOfTraces,
} from '../../learn/diagram/diagram.ts';
export * from '../../programs/common/write-diagram.ts';
