// standard_streams.hpp: keeps a program started with closed stdio from printing into its own files.
#pragma once

namespace tools {

// Call it first in main. Otherwise the first opened file would get a closed stream's descriptor,
// and with it the output. Reading or writing such a stream still fails.
void occupy_standard_streams();

}  // namespace tools
