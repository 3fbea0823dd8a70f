import CWorkerPriority
import CommandSupport
import PhiCommands

await Phi.runAsProgram()
