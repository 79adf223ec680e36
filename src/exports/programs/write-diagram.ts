/** Compatibility entry point: `node/write-diagram.ts`, with the old name of `diagramOf`. */
export {
  /** @deprecated Use `diagramOf`. */
  diagramOf as diagramOfTraces,
} from '../../learn/diagram/diagram.ts';
export * from '../../programs/common/write-diagram.ts';
