import PhiCReplacements
import PhiCommandSupport
import PhiCommands

await Phi.runAsProgram()
