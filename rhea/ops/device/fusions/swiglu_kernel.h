// Compiled by NVRTC: see fusion.h. T is float, and Out the tensors' element type.

template <typename T>
T swiglu_forward(T gate, T up) {
  return gate / (1 + exp(-gate)) * up;
}

template <typename T, typename Out>
void swiglu_backward(T grad, T gate, T up, Out& grad_gate, Out& grad_up) {
  const T sigmoid = 1 / (1 + exp(-gate));
  grad_gate = grad * up * sigmoid * (1 + gate * (1 - sigmoid));
  grad_up = grad * gate * sigmoid;
}
