import CReplacements
import CommandSupport
import PhiCommands

await Phi.runAsProgram()
