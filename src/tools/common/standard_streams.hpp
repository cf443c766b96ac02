// standard_streams.hpp: keeps a program started with closed stdio from printing into its own files.
#pragma once

namespace tools {

// Whatever is opened first gets the number of a stream that is closed, and with it what is said.
// First in main: reading and writing such a stream fails, as before.
void occupy_standard_streams();

}  // namespace tools
